import { describe, expect, test } from 'vitest';
import { limit } from '../../../src/machine.ts';
import { HOUR_MS, MINUTE_MS, range, startQueue } from './queue-site.ts';

/** The key `late` gets twenty items, and waits for the permit that the key `early` holds. */
async function withWaitingTurn(options = {}) {
  const site = await startQueue({
    ...options,
    limit: limit('one', { concurrency: 1 }),
    run: ({ queueKey, takes }) => queueKey === 'early' && takes(5_000),
  });
  await site.add('early', ['early']);
  await site.add('late', range(20), 2_000);
  return site;
}

describe('a turn that has waited for its permit', () => {
  test('runs every item after a deploy has removed `batch`', async () => {
    const { deploy, done } = await withWaitingTurn({ batch: 10 });
    await deploy({ batch: undefined });
    expect(done).toEqual([['early'], ...range(20)]);
  });

  test('makes one call for each permit after a deploy has added a `rate`', async () => {
    const { deploy, done } = await withWaitingTurn();
    await deploy({ limit: limit('slow', { rate: { count: 2, perMs: HOUR_MS } }) });
    expect(done).toEqual(['early', 0, 1]);
  });

  test('obeys a `keyRate` that was configured meanwhile', async () => {
    const { hooks, sim, done } = await withWaitingTurn();
    await hooks.configure('late', { keyRate: { count: 2, perMs: HOUR_MS } });
    await sim.advance(MINUTE_MS);
    expect(done).toEqual(['early', 0, 1]);
  });

  test('obeys a `keyRate` that its key has used up meanwhile', async () => {
    const site = await startQueue({
      limit: limit('one', { concurrency: 1 }),
      keyRate: { count: 100, perMs: HOUR_MS },
      run: ({ queueKey, takes }) => queueKey === 'early' && takes(5_000),
    });
    await site.add('late', [0, 1]);
    await site.add('early', ['early']);
    await site.add('late', [2]);
    await site.hooks.configure('late', { keyRate: { count: 2, perMs: HOUR_MS } });
    await site.sim.advance(MINUTE_MS);
    expect(site.done).toEqual([0, 1, 'early']);
  });
});

test('a crash uses up only a small part of a `keyRate`', async () => {
  const { add, sim, done } = await startQueue({
    keyRate: { count: 100, perMs: HOUR_MS },
    run: ({ input, attempt, takes }) => input === 0 && attempt === 1 && takes(30_000),
  });
  await add('a', range(90));
  sim.kill('n1');
  sim.start('n1');
  await sim.advance(MINUTE_MS);
  expect(done).toEqual(range(90));
});
