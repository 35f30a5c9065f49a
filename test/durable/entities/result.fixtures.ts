import { onTestFinished } from 'vitest';
import { assign, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';

function fail(): never {
  throw new Error('a bug');
}

const machine = setup({
  types: {
    context: {} as { count: number; ms: number },
    events: {} as { type: 'add' | 'close' | 'break' },
    input: {} as { ms?: number; isBad?: boolean },
    output: {} as { total: number },
  },
  delays: { deadline: ({ context }) => context.ms },
}).createMachine({
  context: ({ input }) => (input.isBad ? fail() : { count: 0, ms: input.ms ?? 86_400_000 }),
  initial: 'open',
  states: {
    open: {
      on: {
        add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        close: 'closed',
        break: 'breaking',
      },
      after: { deadline: 'closed' },
    },
    breaking: { after: { 10: { guard: fail } } },
    closed: { type: 'final' },
  },
  output: ({ context }) => ({ total: context.count }),
});

export const kind = defineKind({ name: 'tabs', machine });

interface Options {
  readonly nodes?: number;
  readonly forgetAfterMs?: number;
  readonly idleMs?: number;
  readonly input?: () => object;
}

/** The last node only asks, so it outlives every owner. */
export async function start({ nodes = 1, ...options }: Options = {}) {
  const asker = `n${nodes + 1}`;
  const served = { kind: defineKind({ name: 'tabs', machine, ...options }) };
  const sim = createSimulation({
    seed: 1,
    nodes: nodes + 1,
    onStart: ({ name, cluster }) => {
      if (name === asker) entities(cluster, { name: 'tabs' });
      else entities(cluster, served.kind, { ifIncompatible: 'serve' });
    },
  });
  const reads = { count: 0 };
  const open = sim.store.open.bind(sim.store);
  sim.store.open = async (...given) => {
    const session = await open(...given);
    const read = session.read.bind(session);
    session.read = (request) => {
      reads.count += 1;
      return read(request);
    };
    return session;
  };
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  await sim.advance(2_000);
  const tabs = entities<typeof kind>(sim.node(asker).cluster, { name: 'tabs' });
  const settle = <T>(promise: Promise<T>) => sim.settle(promise, { withinMs: 120_000 });
  return { sim, tabs, settle, reads, served };
}

/** `now` holds the output, or the reason of the rejection. */
export function track(result: Promise<unknown>): { now: unknown } {
  const outcome: { now: unknown } = { now: 'waits' };
  result
    .catch(({ reason }) => reason)
    .then((value) => {
      outcome.now = value;
    });
  return outcome;
}
