import type { Life, ShardClaim, ShardRow } from '../store/entity-store.ts';
import { moveShard, type ShardEvent, type ShardState } from './shard-chart.ts';
import type { ShardHost } from './shard-host.ts';

/** This node's knowledge of a shard. */
export interface Shard {
  readonly kind: string;
  readonly shard: number;
  readonly state: ShardState;
  /** The owner; null without an owner, and while the owner is in doubt. */
  readonly life: Life | null;
  readonly epoch: number;
  /** The time at which this node saw the shard without a living owner; null with an owner. */
  readonly freeSinceMs: number | null;
}

/** One tenure of a shard. */
export interface Tenure extends ShardClaim {
  readonly life: Life;
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

interface Entry extends Mutable<Shard> {
  /** The turn in which owner and epoch became known. */
  learnedAt: number;
  waiting: (() => void)[];
}

/**
 * The shards of all kinds: the last known owner and epoch, and the state of each shard on this
 * node.
 *
 * Epochs only grow, so the highest epoch is right, in any order of messages and replies. A map with
 * a lower epoch is either older than this node's knowledge, or shows that the store lost writes in
 * a fail-over. `turn` distinguishes the two.
 */
export class ShardTable {
  readonly #host: ShardHost;
  readonly #kinds = new Map<string, Map<number, Entry>>();
  /** Remembered until a shard or a kind is added: they are read several times in each step. */
  readonly #sorted = new Map<string, readonly Entry[]>();
  #all: readonly Entry[] | null = null;
  #own: Life | null = null;
  #turn = 0;

  constructor(host: ShardHost) {
    this.#host = host;
  }

  get(kind: string, shard: number): Shard | undefined {
    return this.#kinds.get(kind)?.get(shard);
  }

  get kinds(): readonly string[] {
    return [...this.#kinds.keys()];
  }

  /** In the order of their numbers. */
  ofKind(kind: string): readonly Shard[] {
    const known = this.#sorted.get(kind);
    if (known) return known;
    const entries = this.#kinds.get(kind)?.values() ?? [];
    const sorted = [...entries].sort((a, b) => a.shard - b.shard);
    this.#sorted.set(kind, sorted);
    return sorted;
  }

  all(): readonly Shard[] {
    return this.#entries;
  }

  /** The shards of this node, including the shards that it hands over. */
  held(): readonly Shard[] {
    return this.all().filter(isHeld);
  }

  /** Sets the life of this node; null when the node has none. */
  live(life: Life | null): void {
    this.#own = life;
    for (const entry of this.#entries) this.#compare(entry);
  }

  /**
   * Marks the time of a question for the map. The caller passes the mark to `read` with the reply.
   */
  turn(): number {
    this.#turn += 1;
    return this.#turn;
  }

  /**
   * Takes the map. Returns the shards of this node for which the store went back to an older epoch:
   * these shards need a new one.
   */
  read(rows: readonly ShardRow[], askedAt: number, nowMs: number): readonly ShardClaim[] {
    const regressed: ShardClaim[] = [];
    let isRewound = false;
    for (const { kind, shard, life, epoch, isFree } of rows) {
      const entry = this.#entry(kind, shard);
      if (entry.learnedAt > askedAt && epoch <= entry.epoch) continue;
      const hasRegressed = epoch < entry.epoch;
      isRewound ||= hasRegressed;
      entry.freeSinceMs = isFree ? (entry.freeSinceMs ?? nowMs) : null;
      const owner = isFree ? null : life;
      if (hasRegressed && owner !== null && owner === this.#own) {
        regressed.push({ kind, shard, epoch });
        this.#set(entry, null, epoch);
      } else {
        this.#set(entry, owner, epoch);
      }
    }
    if (isRewound) this.#host.rewound?.();
    return regressed;
  }

  /** Takes an owner from a message or from the reply to a claim. False without a newer epoch. */
  learn({ kind, shard, epoch, life }: Tenure): boolean {
    const entry = this.#entry(kind, shard);
    if (epoch <= entry.epoch) return false;
    entry.freeSinceMs = null;
    this.#set(entry, life, epoch);
    return true;
  }

  /** The owner is in doubt until the next look at the map. */
  doubt(kind: string, shard: number): void {
    const entry = this.#entry(kind, shard);
    this.#set(entry, null, entry.epoch);
  }

  send(kind: string, shard: number, event: ShardEvent): void {
    this.#send(this.#entry(kind, shard), event);
  }

  /** Waits while the shard is being claimed or handed over. */
  settled(kind: string, shard: number): Promise<void> {
    const entry = this.#entry(kind, shard);
    if (!isBetween(entry.state)) return Promise.resolve();
    return new Promise((resolve) => entry.waiting.push(resolve));
  }

  #set(entry: Entry, life: Life | null, epoch: number): void {
    const isMoved = entry.life !== life || entry.epoch !== epoch;
    entry.learnedAt = this.turn();
    if (!isMoved) return;
    // Even with the same owner as before: another node may have served the shard in between.
    if (entry.epoch !== epoch) this.#send(entry, 'elsewhere');
    entry.life = life;
    entry.epoch = epoch;
    this.#compare(entry);
    this.#host.moved(entry.kind, entry.shard);
  }

  #compare(entry: Entry): void {
    const isMine = entry.life !== null && entry.life === this.#own;
    this.#send(entry, isMine ? 'mine' : 'elsewhere');
  }

  #send(entry: Entry, event: ShardEvent): void {
    const { state, effects } = moveShard(entry.state, event);
    entry.state = state;
    for (const effect of effects) {
      if (effect === 'gain') this.#host.gained(entry.kind, entry.shard, entry.epoch);
      if (effect === 'lose') this.#host.lost(entry.kind, entry.shard);
      if (effect === 'retain') this.#host.kept(entry.kind, entry.shard);
    }
    if (!isBetween(state)) for (const resolve of entry.waiting.splice(0)) resolve();
  }

  get #entries(): readonly Entry[] {
    this.#all ??= [...this.#kinds.values()].flatMap((shards) => [...shards.values()]);
    return this.#all;
  }

  #entry(kind: string, shard: number): Entry {
    const shards = this.#kinds.get(kind) ?? new Map<number, Entry>();
    this.#kinds.set(kind, shards);
    const known = shards.get(shard);
    if (known) return known;
    const entry: Entry = {
      kind,
      shard,
      state: 'remote',
      life: null,
      epoch: -1,
      freeSinceMs: null,
      learnedAt: 0,
      waiting: [],
    };
    shards.set(shard, entry);
    this.#sorted.delete(kind);
    this.#all = null;
    return entry;
  }
}

/** In these states requests wait. */
function isBetween(state: ShardState): boolean {
  return state === 'claiming' || state === 'handing';
}

function isHeld({ state }: Shard): boolean {
  return state === 'owned' || state === 'preparing' || state === 'handing';
}
