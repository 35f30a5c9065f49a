/** A shard that should move to a new node, while one of its entities runs a long attempt. */
import { expect, test } from 'vitest';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { limit } from '../../../src/machine.ts';
import { keysUpTo, repeated, startJobs } from './jobs.ts';

const MINUTE = 60_000;
/** The first owner gives away the upper half of its shards. */
const [first = '', long = '', ...quick] = keysUpTo(5_000).filter((key) => shardOf(key) === 200);

type Options = Parameters<typeof startJobs>[1];

/**
 * Sets up a shard that cannot move until an attempt of 2 minutes ends. That attempt began when the
 * shard was already draining.
 */
async function drainBehindLongAttempt(options: Options) {
  const durations: Record<string, number> = { [first]: 8_000, [long]: 2 * MINUTE };
  const jobs = await startJobs(({ takes, input }) => takes(durations[input] ?? 1_000), {
    nodes: 2,
    running: ['n1'],
    timeoutMs: 3 * MINUTE,
    ...options,
  });
  await jobs.create(first);
  jobs.sim.start('n2');
  await jobs.sim.advance(5_000);
  await jobs.create(long);
  await jobs.sim.advance(5_000);
  const attemptOf = (key: string) => jobs.attempts.find(({ input }) => input === key);
  return { ...jobs, attemptOf };
}

test.for<[string, Options]>([
  ['plain steps', {}],
  ['steps with atMostOnce', { atMostOnce: true }],
  ['steps with concurrency', { concurrency: 5 }],
  ['steps with a limit', { limit: limit('provider', { concurrency: 5 }) }],
])(
  'while a long attempt delays the move of a shard, short %s wait only a few seconds, and the shard moves afterwards',
  async ([, options]) => {
    const { sim, attempts, attemptOf, create, jobs } = await drainBehindLongAttempt(options);
    const [held = '', later = ''] = quick;
    await create(held);
    await sim.advance(4_000);
    expect(attemptOf(held)).toBeUndefined();
    await sim.advance(4_000);
    expect(attemptOf(held)?.node).toBe('n1');

    await sim.advance(2 * MINUTE);
    await create(later);
    await sim.advance(3_000);
    expect([attemptOf(later)?.node, repeated(attempts)]).toEqual(['n2', []]);
    expect(await sim.settle(jobs().count({ in: 'done' }))).toBe(4);
  },
);

test('steps that were asleep in a queue when the node joined keep running', async () => {
  const { sim, attempts, create } = await startJobs(
    ({ takes, input }) => takes(input === long ? 2 * MINUTE : 2_000),
    { nodes: 2, running: ['n1'], timeoutMs: 3 * MINUTE, concurrency: 2 },
  );
  await create(long);
  await create(...quick.slice(0, 8));
  sim.start('n2');
  await sim.advance(30_000);
  expect([attempts.length, repeated(attempts)]).toEqual([9, []]);
});

test('a node with a higher version gets a draining shard, although new steps keep arriving in it', async () => {
  const { sim, attempts, attemptOf, create } = await drainBehindLongAttempt({ newer: 'n2' });
  const held = quick.slice(0, 4);
  for (const key of held) {
    await create(key);
    await sim.advance(30_000);
  }
  expect(held.map((key) => attemptOf(key)?.node)).toEqual(['n2', 'n2', 'n2', 'n2']);
  expect(repeated(attempts)).toEqual([]);
});
