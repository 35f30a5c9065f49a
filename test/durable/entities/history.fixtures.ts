import { onTestFinished } from 'vitest';
import {
  type AnyActorLogic,
  type AnyEventObject,
  assign,
  emit,
  enqueueActions,
  fromPromise,
  setup,
} from 'xstate';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { defineKind, entities, type HistoryEntry, type Kind } from '../../../src/durable/index.ts';
import { storedHistory } from '../../../src/durable/query/history.ts';
import { readEntry } from '../../../src/durable/record/transition-entry.ts';
import { entity, reply } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

type Event = { type: string; [field: string]: unknown };
export type AnyKind = Kind<string, AnyActorLogic, Event>;

export const DAY_MS = 86_400_000;

/** What the invocation `charge` returns. */
export const provider: { result?: unknown } = {};

const order = setup({
  types: { events: {} as AnyEventObject },
  actors: { charge: fromPromise(async () => provider.result) },
}).createMachine({
  context: { count: 0, kept: null as unknown },
  initial: 'open',
  states: {
    open: {
      on: {
        add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        keep: { actions: assign({ kept: ({ event }) => event.value }) },
        grow: { actions: assign({ kept: ({ event }) => new Uint8Array(event.bytes) }) },
        look: { actions: reply(() => 'seen') },
        bad: {
          actions: assign(() => {
            throw new Error('a bad event');
          }),
        },
        unstorable: { actions: assign({ kept: () => () => {} }) },
        shout: {
          actions: enqueueActions(({ enqueue, event }) => {
            for (const each of event.events ?? [provider.result]) enqueue.emit(each);
          }),
        },
        tell: {
          actions: enqueueActions(({ enqueue, event }) => {
            enqueue.sendTo(entity('orders', event.to), { type: 'add' });
          }),
        },
        pay: 'charging',
      },
    },
    charging: {
      invoke: {
        id: 'charge',
        src: 'charge',
        onDone: { target: 'paid', actions: emit({ type: 'sold' }) },
      },
    },
    paid: { after: { 1000: 'closed' } },
    closed: { type: 'final' },
  },
});

export function orders(options: object = {}): AnyKind {
  const history = { keepMs: DAY_MS };
  return defineKind({ name: 'orders', machine: order as AnyActorLogic, history, ...options });
}

/** Two nodes serve the kind, and `n3` only asks. */
export async function start(first: AnyKind = orders()) {
  let kind = first;
  const told: string[] = [];
  provider.result = 'receipt';
  const sim = createSimulation({
    seed: 1,
    nodes: 3,
    config: { secretNames: ['nickname'] },
    onStart: ({ cluster, name }) => {
      if (name === 'n3') entities(cluster, { name: 'orders' });
      else entities(cluster, kind);
      cluster.events$.subscribe((event) => {
        if ('entity' in event) told.push(`${event.type} ${event.entity}: ${event.error}`);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(3_000);
  const store = await sim.settle(sim.store.open('default', sim.clock));
  const all = entities<AnyKind>(sim.node('n3').cluster, { name: 'orders' });
  const run = <T>(promise: Promise<T>) => sim.settle(promise, { withinMs: 60_000 });
  const outcome = (promise: Promise<unknown>) => run(promise.catch((error) => error));
  return {
    sim,
    store,
    all,
    told,
    run,
    outcome,
    create: (key = 'o', input?: unknown, by?: string) => run(all.create(key, input, { by })),
    ask: (event: Event, by?: string) => outcome(all.get('o').ask(event, { by })),
    history: (key = 'o', page = {}) => run(all.get(key).history(page)),
    stored: (key = 'o') => run(storedHistory(store, 'orders', key)),
    async fed(feed: string, key = 'o') {
      const name = { kind: `orders/${feed}`, key, shard: shardOf(key), life: 1, was: null };
      const { inbox } = await run(store.read({ ...name, inbox: 1_000 }));
      return inbox.map(({ body }) => readEntry(key, body ?? new Uint8Array()));
    },
    async deploy(next: AnyKind) {
      kind = next;
      for (const name of ['n1', 'n2']) sim.kill(name, { power: false });
      for (const name of ['n1', 'n2']) sim.start(name);
      await sim.advance(10_000);
    },
  };
}

export const lines = (entries: readonly HistoryEntry[]) =>
  entries.map(({ seq, event, from, to, by }) => `${seq} ${event.type} ${from}>${to} ${by}`);
export const numbers = (entries: readonly HistoryEntry[]) => entries.map(({ seq }) => seq);
