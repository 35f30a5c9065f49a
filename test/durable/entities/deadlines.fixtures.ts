import { onTestFinished } from 'vitest';
import { assign, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const note = (word: string) => ({ actions: { type: 'note', params: word } }) as const;

/** n1 serves an auction whose deadline is in 60 s, and n2 posts. */
export async function start() {
  const fix = { isDeployed: false };
  const check = step(async () => fix.isDeployed || Promise.reject(new Error('a bug')), {
    retries: 0,
  });
  const machine = setup({
    types: { context: {} as { log: string[] } },
    actors: { check },
    actions: {
      note: assign(({ context }, word: string) => ({ log: [...context.log, word] })),
    },
  }).createMachine({
    context: { log: [] },
    after: { 60000: note('deadline') },
    on: { bid: note('bid'), late: note('late'), ask: note('ask') },
    initial: 'open',
    states: {
      open: { on: { check: 'checking', paid: note('paid') } },
      checking: {
        meta: { defer: ['paid'] },
        invoke: { src: 'check', onDone: 'open' },
      },
    },
  });
  const kind = defineKind({ name: 'auctions', machine, idleMs: 3_600_000 });
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    onStart: ({ name, cluster }) => void (name === 'n1' && entities(cluster, kind)),
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const on = (node: string) => entities<typeof kind>(sim.node(node).cluster, { name: 'auctions' });
  const auction = await sim.settle(on('n2').create('a'));
  const log = async () => {
    await sim.advance(1_000);
    return (await sim.settle(on('n1').get('a').snapshot()))?.context.log;
  };
  return { sim, on, auction, fix, log };
}
