/** A step with `atMostOnce` never repeats a call whose outcome is unknown. */
import { describe, expect, test } from 'vitest';
import { CONFIRMED } from '../../../src/durable/admin.ts';
import { atMostOnce, confirming, fails, forever, INTERRUPTED } from './at-most-once.fixtures.ts';
import { startJobs } from './jobs.ts';

const NOT_REPEATED = /has an unknown outcome, and is not repeated/;

describe('a step with `atMostOnce` makes one attempt, and passes its error to onError', () => {
  test.each([
    ['an error', fails({}), /504/],
    ['a retryable error', fails({ retryable: true, retryAfterMs: 10 }), /504/],
    ['an error that may have been delivered', fails({ delivered: 'maybe' }), /504/],
    ['a timeout', forever, /timed out/],
  ])('after %s', async (_, run, error) => {
    const { sim, attempts, create, stateOf } = await startJobs(run, { atMostOnce, timeoutMs: 500 });
    await create('a');
    await sim.advance(5_000);
    expect(attempts).toHaveLength(1);
    expect(await stateOf('a')).toMatchObject({
      value: 'failed',
      context: { error: expect.stringMatching(error) },
    });
  });

  test.each(['crash', 'redeploy', 'restart'] as const)('after a %s', async (fault) => {
    const site = await startJobs(forever, { atMostOnce });
    await site.create('a');
    if (fault === 'restart') await site.sim.settle(site.jobs().retry('a', { restart: true }));
    else await site[fault]();
    await site.sim.advance(5_000);
    expect(site.attempts).toHaveLength(1);
    expect(await site.stateOf('a')).toMatchObject({
      value: 'failed',
      context: { error: expect.stringMatching(INTERRUPTED) },
    });
  });
});

test("an error with delivered: 'no' is retried within `retries`, also after a crash", async () => {
  const { sim, attempts, create, crash, stateOf } = await startJobs(fails({ delivered: 'no' }), {
    atMostOnce,
    retries: 2,
  });
  await create('a');
  await sim.advance(100);
  await crash('n1', 15_000);
  expect([attempts.length, (await stateOf('a'))?.value]).toEqual([3, 'failed']);
});

test('an `atMostOnce` step fails without a third attempt if the node crashes while it retries an undelivered call', async () => {
  const { sim, attempts, create, crash, stateOf } = await startJobs(
    ({ attempt }) => (attempt === 1 ? fails({ delivered: 'no' })() : forever()),
    { atMostOnce },
  );
  await create('a');
  await sim.advance(2_000);
  await crash('n1', 5_000);
  expect([attempts.length, (await stateOf('a'))?.value]).toEqual([2, 'failed']);
});

test('an `atMostOnce` call is made by the next owner if the node stopped while it was still storing the start of the step', async () => {
  const { sim, attempts, jobs, redeploy, stateOf } = await startJobs(() => {}, { atMostOnce });
  sim.store.degrade({ latencyMs: { min: 100, max: 100 } });
  const created = jobs().create('a', 'a');
  await sim.advance(250);
  await sim.settle(Promise.all([created, sim.node('n1').cluster.stop()]));
  expect(attempts).toEqual([]);
  sim.store.restore();
  await redeploy();
  expect([attempts.length, (await stateOf('a'))?.value]).toEqual([1, 'done']);
});

describe('in an entity that an `atMostOnce` step has halted', () => {
  async function halted(fields: object = {}) {
    const site = await startJobs(({ attempt }) => attempt === 1 && fails(fields)(), {
      atMostOnce,
      retries: 0,
      halts: true,
    });
    await site.create('a');
    await site.sim.advance(100);
    const retry = (options: object = {}) =>
      site.sim.settle(site.jobs().retry('a', options)).catch(() => 'rejected');
    const outcome = async () => {
      await site.sim.advance(100);
      const state = await site.stateOf('a');
      return [site.attempts.length, state?.halted ?? state?.value];
    };
    const confirm = async () => retry(confirming(await site.stateOf('a')));
    return { ...site, retry, confirm, outcome };
  }

  test('a confirmed retry repeats the call, also in another process', async () => {
    const { crash, confirm, outcome } = await halted();
    await crash();
    expect(await outcome()).toEqual([1, expect.stringContaining('504')]);
    await confirm();
    expect(await outcome()).toEqual([2, 'done']);
  });

  test.each([
    ['without options', {}],
    ['that confirms another call', { [CONFIRMED]: [{ id: 'work', key: 'other', attempt: 1 }] }],
    ['with restart', { restart: true }],
    ['with resetAttempts', { resetAttempts: true }],
    ['with an event', { event: { type: 'ping' } }],
  ])(
    'a retry %s does not repeat the call, and a later confirmed retry does',
    async (_, options) => {
      const { retry, confirm, outcome } = await halted();
      await retry(options);
      expect(await outcome()).toEqual([1, expect.stringMatching(NOT_REPEATED)]);
      await confirm();
      expect(await outcome()).toEqual([2, 'done']);
    },
  );

  test("a retry keeps the provider's error in the cause", async () => {
    const { retry, outcome } = await halted();
    await retry();
    expect(await outcome()).toEqual([1, expect.stringContaining('504')]);
  });

  test('a repair does not repeat the call', async () => {
    const { sim, jobs, outcome } = await halted();
    const repair = jobs().repair('a', { error: 'none' }, { inputs: { work: {} } });
    await sim.settle(repair).catch(() => {});
    expect(await outcome()).toEqual([1, expect.stringMatching(NOT_REPEATED)]);
  });

  test("an unconfirmed retry repeats a call whose error has `delivered: 'no'`", async () => {
    const { retry, outcome } = await halted({ delivered: 'no' });
    await retry();
    expect(await outcome()).toEqual([2, 'done']);
  });

  test('two retries for one halt repeat the call only once', async () => {
    const site = await startJobs(fails({}), { atMostOnce, halts: true });
    await site.create('a');
    await site.sim.advance(100);
    site.sim.store.degrade({ latencyMs: { min: 5, max: 5 } });
    const seen = confirming(await site.stateOf('a'));
    const retry = () => site.jobs().retry('a', { by: 'ada', ...seen });
    await site.sim.settle(Promise.allSettled([retry(), retry()]));
    await site.sim.advance(100);
    expect(site.attempts).toHaveLength(2);
    expect((await site.stateOf('a'))?.halted).toMatch(NOT_REPEATED);
  });

  test('a confirmation does not repeat a later attempt, which its operator has not seen', async () => {
    const site = await startJobs(fails({}), { atMostOnce, halts: true });
    await site.create('a');
    await site.sim.advance(100);
    const seen = { by: 'ada', ...confirming(await site.stateOf('a')) };
    for (let round = 0; round < 2; round += 1) {
      await site.sim.settle(site.jobs().retry('a', seen)).catch(() => {});
      await site.sim.advance(1_000);
    }
    expect(site.attempts).toHaveLength(2);
    expect((await site.stateOf('a'))?.halted).toMatch(NOT_REPEATED);
  });

  test('a retry that was sent before the halt does not repeat the call', async () => {
    const site = await startJobs(forever, { atMostOnce, halts: true });
    await site.create('a');
    const retries = [site.jobs().retry('a', { restart: true }), site.jobs().retry('a')];
    await site.sim.settle(Promise.allSettled(retries));
    await site.sim.advance(1_000);
    expect(site.attempts).toHaveLength(1);
    expect(await site.stateOf('a')).toHaveProperty('halted');
  });
});
