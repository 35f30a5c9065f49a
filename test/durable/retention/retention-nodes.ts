/** Simulated nodes that serve `orders`, each with a retention of its own, and what they delete. */
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import type { WriteRequest } from '../../../src/durable/store/entity-store.ts';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import type { Served } from '../../../src/durable/store/served.ts';
import type { ClusterEvent } from '../../../src/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;

export interface Retention {
  readonly forgetAfterMs?: number | undefined;
  readonly history?: { readonly keepMs: number } | undefined;
}

/** A finished entity or a history entry. Its times are in milliseconds since 1970. */
export interface Datum {
  readonly data: 'entities' | 'history';
  readonly key: string;
  readonly seq: number;
  readonly at: number;
  deletedAt: number | null;
}

const machine = createMachine({
  initial: 'open',
  states: {
    open: { on: { touch: { target: 'open', reenter: true }, close: 'closed' } },
    closed: { type: 'final' },
  },
});
const kindWith = (retention: Retention) => defineKind({ name: 'orders', machine, ...retention });

/** Notes when each datum is written and deleted, by the store's clock. */
class WatchedTables extends MemoryTables {
  data: Datum[] = [];

  override write(request: WriteRequest): boolean {
    if (!super.write(request)) return false;
    const { key, body, columns, history = [] } = request;
    const entity = this.data.find((each) => each.data === 'entities' && each.key === key);
    for (const { seq, at } of history)
      this.data.push({ data: 'history', key, seq, at, deletedAt: null });
    if (!entity && columns.status === 'done')
      this.data.push({ data: 'entities', key, seq: 0, at: columns.since, deletedAt: null });
    if (entity && body === null) {
      entity.deletedAt ??= this.now;
      // The history goes with its entity, whatever its own retention.
      this.data = this.data.filter((each) => each.key !== key || each.deletedAt !== null);
    }
    return true;
  }

  override clean(...args: Parameters<MemoryTables['clean']>): number {
    const count = super.clean(...args);
    const all = { kind: 'orders', since: 0, limit: 1, maxBytes: 1 };
    for (const datum of count === 0 ? [] : this.data) {
      if (datum.data !== 'history' || datum.deletedAt !== null) continue;
      const [row] = this.history({ ...all, key: datum.key, after: datum.seq - 1 });
      if (row?.seq !== datum.seq) datum.deletedAt = this.now;
    }
    return count;
  }
}

export class RetentionNodes {
  readonly tables = new WatchedTables();
  readonly log: { readonly event: ClusterEvent; readonly text: string }[] = [];
  readonly running = new Map<string, Retention>();
  readonly sim;
  readonly store;
  #olderLeases = 0;

  constructor(seed = 1) {
    const nodes = ['n1', 'n2', 'n3'];
    const note = (event: ClusterEvent, text: string) => void this.log.push({ event, text });
    this.sim = createSimulation({
      seed,
      nodes: nodes.map((name) => ({ name, seeds: nodes.filter((other) => other !== name) })),
      config: {
        clusterSecret: 'the secret of a simulated service',
        logger: { debug() {}, info: note, warn: note, error: note },
      },
      onStart: ({ name }) => void this.orders(name),
    });
    this.store = memoryStore({ clock: this.sim.clock, createTables: () => this.tables });
  }

  readonly #served = new WeakMap<object, ReturnType<RetentionNodes['serve']>>();

  serve(node: string) {
    const kind = kindWith(this.running.get(node) ?? {});
    return entities(this.sim.node(node).cluster, kind, { store: this.store });
  }

  orders(node = [...this.running.keys()][0] ?? 'n1'): ReturnType<RetentionNodes['serve']> {
    const { cluster } = this.sim.node(node);
    const served = this.#served.get(cluster) ?? this.serve(node);
    this.#served.set(cluster, served);
    return served;
  }

  get now(): number {
    return this.sim.clock.wallNow();
  }

  /** Starts the node with this retention, after stopping it if it runs. */
  async deploy(retention: Retention, node = 'n1'): Promise<void> {
    await this.stop(node);
    this.running.set(node, retention);
    this.sim.start(node);
    await this.sim.advance(3_000);
  }

  async stop(node: string): Promise<void> {
    if (!this.running.has(node)) return;
    await this.sim.settle(this.sim.node(node).cluster.stop(), { withinMs: MINUTE_MS });
    this.kill(node);
  }

  kill(node: string): void {
    if (this.running.delete(node)) this.sim.kill(node, { power: false });
  }

  /**
   * Stops all nodes, and leaves the store as if a node of release 0.3.0 had briefly served the kind
   * alone.
   */
  async serveByOlder({ forgetAfterMs, history }: Retention): Promise<void> {
    for (const node of [...this.running.keys()]) await this.stop(node);
    const { tables } = this;
    const life = ++this.#olderLeases;
    const served: Served = { kind: 'orders', version: 1, forgetAfterMs: forgetAfterMs ?? null };
    for (const lease of tables.renew(life).lives) tables.end(lease.life, null);
    tables.join(life, 'older', [served], 256);
    tables.claim(life, tables.shards());
    if (history) {
      // That release sets the retention of the history, but notes nothing in the kind's row.
      const [row] = tables.readRetention(['orders']).rows;
      const historyMs = Math.min(history.keepMs, 36_525 * DAY_MS);
      tables.swapRetention({
        kind: 'orders',
        was: row?.tag ?? 0,
        body: row?.body ?? '',
        historyMs,
      });
    }
    tables.end(life, null);
  }

  /** Lets a long time pass, and the nodes work for three minutes at its end. */
  async skip(ms: number): Promise<void> {
    await this.sim.skip(ms - 3 * MINUTE_MS);
    await this.sim.advance(3 * MINUTE_MS);
  }

  async send(type: 'touch' | 'close', ...keys: string[]): Promise<void> {
    const [orders, patient] = [this.orders(), { timeoutMs: MINUTE_MS }];
    const send = async (key: string) =>
      (await orders.create(key, undefined, patient)).ask({ type }, patient);
    await this.sim.settle(Promise.all(keys.map(send)), { withinMs: 2 * MINUTE_MS });
  }

  /** The keys of the finished entities, or of each history entry, that the store still has. */
  kept(data: Datum['data'] = 'entities'): readonly string[] {
    const kept = this.tables.data.filter((each) => each.data === data && each.deletedAt === null);
    return kept.map(({ key }) => key).sort();
  }

  warnings(code = 'CHARTMESH_RETENTION'): readonly string[] {
    return this.log.flatMap(({ event }) =>
      event.type === 'warning' && event.code === code ? event.message : [],
    );
  }
}
