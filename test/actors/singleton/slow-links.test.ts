/** The election of a singleton waits for evidence, and so keeps its state on slow links. */
import { expect, test } from 'vitest';
import { countingCluster, latency, msUntilTerminate } from '../../support/counting-cluster.ts';

const FIVE = ['a', 'b', 'c', 'd', 'e'];

test.for([60, 300])(
  'with a latency of %i ms, the smallest id among colliding claims takes over within eight round trips',
  async (latencyMs) => {
    const { sim, holder, stop, add, losses } = await countingCluster({ names: FIVE, latencyMs });
    expect(holder()).toBe('a');
    expect(await stop('a')).toBeLessThan(16 * latencyMs);
    expect([holder(), await add('e'), losses]).toEqual(['b', 2, []]);
    await sim.dispose();
  },
);

test('a candidate that pauses for 5.5 s during the stop of the holder costs no state', async () => {
  const { stop, pause, add, losses } = await countingCluster({ minNodes: 2 });
  await stop('a', () => pause('c', 5_500));
  expect([await add('b'), losses]).toEqual([2, []]);
});

test('a vote waits for a stopping holder that pauses with its state, even once it is suspected', async () => {
  const config = { leaveTimeoutMs: 20_000 };
  const { sim, stop, pause, add, starts, losses } = await countingCluster({
    config,
    latencyMs: 50,
  });
  await stop('a', async () => {
    await sim.advance(40);
    await pause('a', 12_000);
  });
  expect([await add('c'), starts, losses]).toEqual([2, ['a', 'b'], []]);
});

test('a candidate without a link to the stopping holder does not start the singleton afresh', async () => {
  const { sim, stop, add, holder, losses } = await countingCluster();
  expect(holder()).toBe('a');
  sim.cut('a', 'b');
  sim.resetLinks('a', 'b');
  await sim.advance(6_000);
  await stop('a');
  expect([await add('c'), losses]).toEqual([2, []]);
});

test('a candidate that has received the state and lost its vote passes the state on', async () => {
  const { sim, stop, add, kill, losses } = await countingCluster({ names: ['a', 'b', 'c', 'd'] });
  sim.freeze('d');
  void sim.node('a').cluster.stop();
  await sim.advance(1_500);
  kill('a');
  kill('d');
  await sim.advance(5_000);
  expect(await add('c')).toBe(2);
  await stop('b');
  expect([await add('c'), losses]).toEqual([3, []]);
});

test.for([
  { minNodes: 1, latencyMs: 1, starts: ['a'] },
  { minNodes: 1, latencyMs: 300, starts: ['a'] },
  { minNodes: 2, latencyMs: 300, starts: ['a', expect.any(String)] },
])(
  'a reset of all links of the holder costs no state, with `minNodes: $minNodes` and $latencyMs ms',
  async ({ starts: expected, ...options }) => {
    const { sim, add, starts, losses } = await countingCluster(options);
    sim.resetLinks('a', ['b', 'c']);
    await sim.advance(12_000);
    expect([await add('b'), starts, losses]).toEqual([2, expected, []]);
  },
);

test('after a crash of the holder, one failed dial suffices for the next election', async () => {
  const { sim, kill, holder } = await countingCluster();
  kill('a');
  await sim.advance(100);
  expect(holder()).toBe('b');
});

test('a stop beside a frozen candidate ends within 10 s, and reports the lost state', async () => {
  const { sim, stop, losses } = await countingCluster({ names: ['a', 'b'] });
  sim.freeze('b');
  expect(await stop('a')).toBeLessThan(10_000);
  expect(losses).toEqual([expect.stringMatching(/^a: the singleton "tally" has lost its state/)]);
});

test('a restarted seed starts no second singleton while it has met only a node that lacks the link to the holder', async () => {
  const { sim, stop, holder, starts } = await countingCluster({ names: ['a', 'b', 'c', 'd'] });
  await stop('a');
  expect(holder()).toBe('b');
  sim.cut('b', 'c');
  sim.resetLinks('b', 'c');
  await sim.advance(6_000);
  sim.degrade(latency(300), 'a', ['b', 'd']);
  sim.start('a');
  await sim.advance(10_000);
  expect(starts).toEqual(['a', 'b']);
});

test('an ask with the default timeout reaches the successor of a holder whose address has fallen silent', async () => {
  const { sim, kill, holder } = await countingCluster();
  kill('a');
  await sim.advance(1);
  sim.cut('a', ['b', 'c']);
  const singleton = await sim.settle(sim.node('c').cluster.actors.singleton('tally'));
  await sim.advance(1);
  expect([await sim.settle(singleton.ask({ type: 'add' })), holder()]).toEqual([1, 'b']);
});

test('a stopping holder answers its own asks while the only other candidate is suspected', async () => {
  const { sim, stop, add } = await countingCluster({ names: ['a', 'b'] });
  const { cluster } = sim.node('a');
  sim.freeze('b');
  await sim.advance(8_000);
  const singleton = await sim.settle(cluster.actors.singleton('tally'));
  const { promise, resolve } = Promise.withResolvers<void>();
  cluster.waitUntil(promise);
  await stop('a', async () => {
    await sim.advance(1_000);
    expect(await sim.settle(singleton.ask({ type: 'add' }))).toBe(2);
    resolve();
    sim.thaw('b');
  });
  expect(await add('b')).toBe(3);
});

test('a stopping holder reports the loss of its state if the candidate with the copy crashes', async () => {
  const options = { isCandidate: (name: string) => name !== 'c' };
  const { sim, stop, kill, losses } = await countingCluster(options);
  sim.degrade(latency(200), 'b', 'c');
  await stop('a', async () => {
    await sim.advance(100);
    kill('b');
  });
  expect(losses).toEqual([expect.stringMatching(/^a: the singleton "tally" has lost its state/)]);
});

test('a candidate that has the state wins, although it lacks the link to its former holder', async () => {
  const options = { names: FIVE, isCandidate: (name: string) => name !== 'd' };
  const { sim, kill, add, losses } = await countingCluster(options);
  // While e is frozen, b gets a copy of the state of a, but cannot win.
  sim.freeze('e');
  void sim.node('a').cluster.stop();
  await sim.advance(1_500);
  sim.cut('a', ['b', 'c']);
  sim.resetLinks('a', ['b', 'c']);
  kill('e');
  await sim.advance(4_000);
  expect([await add('c'), losses]).toEqual([2, []]);
});

test('two candidates with copies of the state do not block each other if they lack a link', async () => {
  const options = { names: ['a', 'b', 'c', 'd'], isCandidate: (name: string) => name !== 'd' };
  const { sim, stop, add, losses } = await countingCluster(options);
  sim.cut('b', 'c');
  sim.resetLinks('b', 'c');
  await sim.advance(6_000);
  // c gets its copy first, but its question reaches d only after the claim of b.
  sim.degrade(latency(50), 'a', 'b');
  sim.degrade(latency(200), 'c', 'd');
  expect(await stop('a')).toBeLessThan(2_000);
  expect([await add('b'), losses]).toEqual([2, []]);
});

test.for(['a', 'b'])(
  'beside a suspected candidate, the stop of %s begins its `terminate` hooks at once',
  async (name) => {
    const { sim, stop, others, starts } = await countingCluster({ names: ['a', 'b'] });
    sim.freeze(others(name));
    await sim.advance(11_000);
    expect(await msUntilTerminate(sim, name, () => stop(name))).toBeLessThan(100);
    expect(starts).toEqual(['a']);
  },
);
