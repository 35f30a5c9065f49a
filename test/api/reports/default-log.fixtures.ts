import { onTestFinished } from 'vitest';
import { type AnyEventObject, type AnyStateMachine, assign, fromPromise, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import type { ClusterEvent } from '../../../src/index.ts';
import { step } from '../../../src/machine.ts';
import { createSimulation, type SimulationOptions } from '../../../src/testing/index.ts';

const reject = ({ input }: { input: unknown }) => Promise.reject(input);
const error = ({ event }: { event: Record<string, unknown> }) =>
  new Error(String(event.message ?? 'bank down'), { cause: event.cause });

export function refuse(message: string): never {
  throw new Error(message);
}

function readReceipt(): never {
  throw new TypeError('no receipt in\n    at forged (file.js:1:1)');
}

const order: AnyStateMachine = setup({
  actors: {
    charge: fromPromise(reject),
    call: step(reject, { retries: 1, minDelayMs: 1_000, maxDelayMs: 1_000 }),
    parse: step(
      function parsePage() {
        return JSON.parse('<');
      },
      { retries: 0 },
    ),
    work: step(async () => {}),
    load: step(({ progress = 'page 1', report }) => new Promise(() => report(progress)), {
      timeoutMs: 1_000,
    }),
  },
  actions: {
    mail: async () => {},
    text: async () => {},
    mark: ({ context }) => Object.assign(context, { isMarked: true }),
  },
}).createMachine({
  initial: 'open',
  states: {
    open: {
      on: {
        pay: 'charging',
        call: 'calling',
        work: 'working',
        load: 'loading',
        book: 'booking',
        parse: 'parsing',
        mail: { actions: 'mail' },
        text: { actions: 'text' },
        mark: { actions: 'mark' },
        bad: { actions: assign(() => JSON.parse('')) },
        sign: { actions: assign(({ event }) => refuse(`${event.user.password} is too short`)) },
      },
    },
    charging: { invoke: { src: 'charge', input: error } },
    calling: { invoke: { src: 'call', input: error, onError: 'open' } },
    working: { invoke: { src: 'work', onDone: 'open' } },
    booking: { invoke: { src: 'work', onDone: { actions: assign(readReceipt) } } },
    parsing: { invoke: { src: 'parse', onError: 'open' } },
    loading: { invoke: { src: 'load' } },
  },
});

export async function shop(options: SimulationOptions = {}) {
  const lines: string[] = [];
  const events: ClusterEvent[] = [];
  const kinds = ['orders', 'refunds'].map((name) => defineKind({ name, machine: order }));
  const served = new Map<
    string,
    { create(key: string): Promise<{ send(event: AnyEventObject): void }> }
  >();
  const sim = createSimulation({
    nodes: 1,
    ports: () => ({ print: (line) => void lines.push(line) }),
    onStart: ({ name, cluster }) => {
      for (const kind of kinds) served.set(`${name} ${kind.name}`, entities(cluster, kind));
      cluster.events$.subscribe((event) => events.push(event));
    },
    ...options,
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(3_000);
  /** Creates the entities, and sends the event to each. */
  const send = async (ids: readonly string[], event: AnyEventObject) => {
    for (const id of ids) {
      const [name = '', key = ''] = id.split('/');
      const created = served.get(`n1 ${name}`)?.create(key) ?? Promise.reject(new Error(id));
      (await sim.settle(created)).send(event);
    }
    await sim.advance(100);
  };
  return { sim, lines, events, send };
}

/** A simulated node gets the option `store` only with `links`. */
export const WITH_STORE = { links: 'auto', clusterSecret: 'a secret of the shop' } as const;
