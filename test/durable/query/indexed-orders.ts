/**
 * Simulated nodes that serve orders. Each node keeps the definition of the kind that it was started
 * with.
 */
import { onTestFinished } from 'vitest';
import { type AnyActorLogic, type AnyStateMachine, assign, createMachine } from 'xstate';
import {
  check,
  defineKind,
  entities,
  type IndexValue,
  type Kind,
  type Migrations,
  migrateAll,
} from '../../../src/durable/index.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { createSimulation, type Simulation } from '../../../src/testing/index.ts';

type Event = { type: string; [field: string]: unknown };
type Context = Record<string, unknown>;
export type OrderKind = Kind<string, AnyStateMachine, Event, Record<string, IndexValue>>;

export const orderWith = (open: string) =>
  createMachine({
    context: ({ input }): Context => ({ ...fieldsOf(input) }),
    initial: open,
    on: { set: { actions: assign(({ event }) => event.values) } },
    states: {
      [open]: {
        initial: 'fresh',
        states: { fresh: { on: { remind: 'reminded' } }, reminded: {} },
        on: { pay: 'paid', break: 'breaking' },
      },
      paid: {
        type: 'parallel',
        on: { close: 'closed' },
        states: {
          parcel: { initial: 'packing', states: { packing: { on: { ship: 'sent' } }, sent: {} } },
          invoice: {},
        },
      },
      breaking: { after: { 10: { target: 'closed', guard: () => JSON.parse('a bug') } } },
      closed: { type: 'final' },
    },
  });

const order = orderWith('open');

interface Changes {
  readonly machine?: AnyActorLogic;
  readonly version?: number;
  readonly migrate?: Migrations;
  readonly index?: Record<string, (state: { context: Context }) => unknown>;
  readonly sort?: object;
}

/** Defines the kind `orders` with an index for each of these fields of the context. */
export function kindWith(fields: readonly string[], changes: Changes = {}): OrderKind {
  const index = Object.fromEntries(
    fields.map((name) => [name, ({ context }: { context: Context }) => context[name] ?? null]),
  );
  const options = { name: 'orders', machine: order, idleMs: 1_000, index, ...changes };
  return Reflect.apply(defineKind, null, [options]);
}

export class IndexedOrders {
  readonly sim: Simulation;
  /** The cluster's events about entities, each as `type entity: message`. */
  readonly told: string[] = [];
  /** The kind that each node serves. A node without an entry only asks. */
  readonly #kinds = new Map<string, OrderKind>();

  private constructor(nodes: number) {
    this.sim = createSimulation({
      seed: 1,
      nodes,
      onStart: ({ name, cluster }) => {
        const kind = this.#kinds.get(name);
        if (kind) entities(cluster, kind, { ifIncompatible: 'serve' });
        cluster.events$.subscribe((event) => {
          if (!('entity' in event)) return;
          this.told.push(`${event.type} ${event.entity}: ${fieldsOf(event.error).message}`);
        });
      },
    });
  }

  static async start(...kinds: readonly (OrderKind | null)[]): Promise<IndexedOrders> {
    const shop = new IndexedOrders(kinds.length);
    onTestFinished(() => shop.sim.dispose());
    for (const [at, kind] of kinds.entries()) if (kind) shop.#kinds.set(`n${at + 1}`, kind);
    shop.sim.start();
    await shop.sim.waitForConvergence();
    await shop.sim.advance(3_000);
    return shop;
  }

  async deploy(kind: OrderKind, node = 'n1'): Promise<void> {
    this.sim.kill(node, { power: false });
    this.#kinds.set(node, kind);
    this.sim.start(node);
    await this.sim.advance(8_000);
  }

  orders(node = 'n1') {
    return entities<OrderKind>(this.sim.node(node).cluster, { name: 'orders' });
  }

  async add(key: string, input: Context, ...types: readonly string[]): Promise<void> {
    await this.sim.settle(this.orders().create(key, input));
    for (const type of types) await this.ask(key, { type });
  }

  ask(key: string, event: Event): Promise<unknown> {
    return this.sim.settle(this.orders().get(key).ask(event));
  }

  /**
   * Lists the keys that match the filter. If `count` disagrees with the list, the result says so.
   */
  async keys(filter: object, node = 'n1'): Promise<string> {
    const items = await this.sim.settle(this.orders(node).list(filter));
    const count = await this.sim.settle(this.orders(node).count(filter));
    const keys = items.map(({ key }) => key).join(' ');
    return count === items.length ? keys : `${keys}, counted as ${count}`;
  }

  /** The value or the error of the promise. */
  outcome(promise: Promise<unknown>): Promise<unknown> {
    return this.sim.settle(promise.catch((error) => error));
  }

  check(kind: OrderKind) {
    return this.sim.settle(check(kind, { store: this.sim.store }));
  }

  migrate(kind: OrderKind) {
    return this.sim.settle(migrateAll(kind, { store: this.sim.store }), { withinMs: 60_000 });
  }
}
