/** A post that was stored before a deadline runs before it. */
import { expect, onTestFinished, test } from 'vitest';
import { assign, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const note = (word: string) => ({ actions: { type: 'note', params: word } }) as const;

/** n1 serves an auction whose deadline is in 60 s, and n2 posts. */
async function start() {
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
    onLife: ({ name, cluster }) => void (name === 'n1' && entities(cluster, kind)),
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

test("a post stored before a deadline runs before it, even if the entity is awake and the post's notification is lost", async () => {
  const { sim, auction, log } = await start();
  await sim.advance(59_800);
  sim.cut('n1', 'n2');
  await sim.settle(auction.post({ type: 'bid' }));
  expect(await log()).toEqual(['bid', 'deadline']);
});

test('after a halt, posts and a missed deadline run in the order of their times, and a deferred post waits for its state', async () => {
  const { sim, on, auction, fix, log } = await start();
  await sim.settle(auction.ask({ type: 'check' }));
  await sim.advance(1_000);
  for (const type of ['paid', 'bid']) await sim.settle(auction.post({ type }));
  await sim.advance(60_000);
  await sim.settle(auction.post({ type: 'late' }));
  expect(await log()).toEqual([]);
  fix.isDeployed = true;
  await sim.settle(on('n2').retry('a'));
  expect(await log()).toEqual(['bid', 'deadline', 'late', 'paid']);
  expect(await sim.settle(on('n2').deadLetters())).toEqual([]);
});

test('600 posts, more than one read of the inbox returns, run before a later deadline and a later ask', {
  tags: 'slow',
}, async () => {
  const { sim, auction, log } = await start();
  sim.kill('n1');
  await sim.advance(30_000);
  await sim.settle(Promise.all(Array.from({ length: 600 }, () => auction.post({ type: 'bid' }))));
  await sim.advance(40_000);
  const asked = auction.ask({ type: 'ask' }, { timeoutMs: 60_000 });
  sim.start('n1');
  await sim.settle(asked, { withinMs: 60_000 });
  expect(await log()).toEqual([...Array(600).fill('bid'), 'deadline', 'ask']);
});
