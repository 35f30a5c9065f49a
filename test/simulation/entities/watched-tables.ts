/** E6: the owners of a shard write in epoch order, and no live lease is ended. */
import type {
  EntityName,
  LeaseId,
  Renewal,
  ShardClaim,
  WriteRequest,
} from '../../../src/durable/store/entity-store.ts';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import type { Served } from '../../../src/durable/store/served.ts';
import type { ListedNode } from '../../../src/ports.ts';

export interface TablesHost {
  /** Called when the table of nodes is read. */
  listed(nodes: readonly ListedNode[]): void;
  now(): number;
  broken(rule: string, what: string): void;
  /** How long the whole store was unavailable since then. */
  awayMs(sinceMs: number): number;
  /** Whether neither that node nor its connection to the store had a fault since then. */
  wasCalm(node: string, sinceMs: number): boolean;
}

/**
 * The least time without a renewal after which other nodes may end a lease. A lease is renewed each
 * second, and lasts 4 s without renewal.
 */
const SILENT_MS = 3_500;

interface Known {
  readonly node: string;
  readonly renewedAtMs: number;
  readonly beat: number;
}

/** Tracks leases and epochs independently of the tables under test. */
export class WatchedTables extends MemoryTables {
  readonly #host: TablesHost;
  readonly #lives = new Map<LeaseId, Known>();
  /** The lease that each node has taken last, by the name of the node. */
  readonly #newest = new Map<string, { readonly life: LeaseId; readonly takenAtMs: number }>();
  /** The last epoch of each lease in each shard. */
  readonly #tenures = new Map<string, number>();
  /** The epoch in which each entity was written last. */
  readonly #written = new Map<string, number>();

  constructor(host: TablesHost) {
    super('simulated');
    this.#host = host;
  }

  /** Ends the leases of a node, even a healthy one. */
  evict(isWanted: (node: string) => boolean): void {
    for (const [life, { node }] of [...this.#lives]) {
      if (!isWanted(node)) continue;
      super.end(life, null);
      this.#lives.delete(life);
    }
  }

  override nodes(): readonly ListedNode[] {
    const nodes = super.nodes();
    this.#host.listed(nodes);
    return nodes;
  }

  override join(life: LeaseId, name: string, serves: readonly Served[], shards: number): void {
    super.join(life, name, serves, shards);
    if (!this.#lives.has(life)) this.#newest.set(name, { life, takenAtMs: this.#host.now() });
    const beat = this.#lives.get(life)?.beat ?? 0;
    this.#lives.set(life, { node: name, renewedAtMs: this.#host.now(), beat });
  }

  override renew(life: LeaseId): Renewal {
    const known = this.#lives.get(life);
    const renewedAtMs = this.#host.now();
    if (known) this.#lives.set(life, { ...known, renewedAtMs, beat: known.beat + 1 });
    return super.renew(life);
  }

  override end(life: LeaseId, beat: number | null): boolean {
    const isOver = super.end(life, beat);
    const known = this.#lives.get(life);
    // A node ends its own lease without passing a renewal count.
    if (isOver && beat !== null && known) this.#judge(life, known, beat);
    if (isOver) this.#lives.delete(life);
    return isOver;
  }

  override claim(life: LeaseId, shards: readonly ShardClaim[]): readonly ShardClaim[] {
    return this.#owned(life, super.claim(life, shards));
  }

  override give(to: LeaseId, shards: readonly ShardClaim[]): readonly ShardClaim[] {
    return this.#owned(to, super.give(to, shards));
  }

  override write(request: WriteRequest): boolean {
    const isDone = super.write(request);
    if (!isDone) return false;
    const { kind, key, life } = request;
    const id = `${kind} ${key}`;
    const epoch = this.#tenures.get(tenureOf(request, life)) ?? -1;
    const last = this.#written.get(id) ?? 0;
    if (epoch < last) this.#host.broken('E6', `${key} is written in epoch ${epoch}, after ${last}`);
    this.#written.set(id, epoch);
    return true;
  }

  #owned(life: LeaseId, claims: readonly ShardClaim[]): readonly ShardClaim[] {
    for (const claim of claims) this.#tenures.set(tenureOf(claim, life), claim.epoch);
    return claims;
  }

  #judge(life: LeaseId, { node, renewedAtMs, beat }: Known, seen: number): void {
    const silentMs = this.#host.now() - renewedAtMs - this.#host.awayMs(renewedAtMs);
    const isSilent = silentMs > SILENT_MS || !this.#host.wasCalm(node, renewedAtMs - 3_000);
    // An isolated node gives up its lease (docs/reference/nodes-and-store.md). If the store is
    // unavailable then, the node takes a newer lease later, and ends the old one like a dead node's.
    const newest = this.#newest.get(node);
    const isReplaced = newest && newest.life !== life && newest.takenAtMs >= renewedAtMs;
    if ((isSilent || isReplaced) && beat === seen) return;
    const when = `${silentMs} ms after its renewal ${beat}, for ${seen}`;
    this.#host.broken('E6', `the life of ${node} is ended ${when}`);
  }
}

function tenureOf({ kind, shard }: Pick<EntityName, 'kind' | 'shard'>, life: LeaseId): string {
  return `${shard} ${life} ${kind}`;
}
