/** Stops, rebalancing and failing writes repeat no step needlessly. */
import { describe, expect, test } from 'vitest';
import { keysUpTo, startJobs } from './jobs.ts';

const MINUTE = 60_000;

describe('a stopping node', () => {
  test('starts no attempt, and lets the running ones finish', async () => {
    const { sim, attempts, reports, create, jobs, redeploy } = await startJobs(
      ({ takes }) => takes(1_000),
      { concurrency: 2 },
    );
    await create(...keysUpTo(8));
    await sim.settle(sim.node('n1').cluster.stop());
    expect(attempts.map(({ signal }) => signal.aborted)).toEqual([false, false]);
    await redeploy();
    await sim.advance(5_000);
    expect(attempts.map(({ attempt }) => attempt)).toEqual([1, 1, 1, 1, 1, 1, 1, 1]);
    expect([await sim.settle(jobs().count({ in: 'done' })), reports]).toEqual([8, []]);
  });

  test('does not start an attempt whose write was in flight', async () => {
    const { sim, attempts, jobs, redeploy } = await startJobs(({ takes }) => takes(MINUTE / 2));
    sim.store.degrade({ latencyMs: { min: 100, max: 100 } });
    const created = jobs().create('a', 'a');
    await sim.advance(250);
    await sim.settle(Promise.all([created, sim.node('n1').cluster.stop()]));
    expect(attempts).toEqual([]);
    sim.store.restore();
    await redeploy();
    expect(attempts.map(({ attempt }) => attempt)).toEqual([1]);
  });

  test('reports the attempt that it aborts, and names the option', async () => {
    const { attempts, reports, create, redeploy } = await startJobs(({ takes }) => takes(8_000));
    await create('a');
    await redeploy();
    expect(attempts[0]?.signal.reason).toMatchObject({ name: 'AbortError', reason: 'hand_over' });
    expect(reports).toEqual([
      expect.stringMatching(
        /^entity.troubled jobs\/a: .*Attempt 1 .* interrupted .*`leaveTimeoutMs`/,
      ),
    ]);
    expect(attempts[1]).toMatchObject({ attempt: 2, key: attempts[0]?.key });
  });

  test('waits for half of a longer handOverMs', async () => {
    const { attempts, create, redeploy, stateOf } = await startJobs(({ takes }) => takes(9_000), {
      handOverMs: 20_000,
    });
    await create('a');
    await redeploy();
    expect([attempts.length, (await stateOf('a'))?.value]).toEqual([1, 'done']);
  });

  test("does not count the attempts that it aborts against a step's `retries`", async () => {
    const { sim, attempts, create, redeploy, stateOf } = await startJobs(
      async ({ takes }) => {
        await takes(10_000);
        throw new Error('503');
      },
      { retries: 1 },
    );
    await create('a');
    await redeploy();
    await redeploy();
    await sim.advance(25_000);
    expect([attempts.length, (await stateOf('a'))?.value]).toEqual([4, 'failed']);
  });
});

test('a kind that is being stopped starts no new attempt', async () => {
  const { sim, attempts, create, jobs } = await startJobs(({ takes }) => takes(1_000), {
    concurrency: 1,
  });
  await create('a', 'b');
  await sim.settle(jobs().stop());
  expect(attempts.map(({ signal }) => signal.aborted)).toEqual([false]);
});

describe('while writes fail', () => {
  test.each([
    ['refused', (sim) => sim.store.restart({ downMs: 900 })],
    ['unanswered', (sim) => sim.store.loseReply()],
    ['slow', (sim) => sim.store.degrade({ latencyMs: { min: 440, max: 440 } })],
  ] satisfies [string, (sim: Awaited<ReturnType<typeof startJobs>>['sim']) => void][])(
    'the result of a step is kept in memory until it is stored, and the step is not repeated (writes: %s)',
    async (_, fault) => {
      const { sim, attempts, create, stateOf } = await startJobs(({ takes }) => takes(1_000));
      await create('a');
      await sim.advance(900);
      fault(sim);
      await sim.advance(4_000);
      sim.store.restore();
      expect([attempts.length, (await stateOf('a'))?.value]).toEqual([1, 'done']);
    },
  );

  test('an event does not abort the running attempt of its entity', async () => {
    const { sim, attempts, create, jobs } = await startJobs(({ takes }) => takes(10_000));
    await create('a');
    sim.store.restart({ downMs: 900 });
    await sim.settle(jobs().get('a').ask({ type: 'ping' }));
    expect(attempts.map(({ signal }) => signal.aborted)).toEqual([false]);
  });

  test('an attempt is aborted once the lease may have expired', async () => {
    const { sim, attempts, create } = await startJobs(({ takes }) => takes(50_000));
    await create('a');
    sim.store.cut();
    await sim.advance(4_000);
    expect(attempts[0]?.signal.reason).toMatchObject({ reason: 'interrupted' });
  });
});

test('a queued step is not suspected of causing a crash', async () => {
  const { sim, statements, create, crash, stateOf } = await startJobs(
    ({ takes }) => takes(50_000),
    { concurrency: 1 },
  );
  await create('a');
  await sim.advance(100);
  await create('b');
  statements.length = 0;
  await crash();
  // An entity that is suspected of a crash stores its count of crashes in a separate write, before
  // it stores the restored state.
  const writes = (key: string) => statements.filter((each) => each === `write ${key}`).length;
  expect([writes('a'), writes('b')]).toEqual([2, 1]);
  expect((await stateOf('b'))?.halted).toBeUndefined();
});

test('the signal gives the abort reason for a cancellation, a forget and a timeout', async () => {
  const { sim, attempts, create, jobs } = await startJobs(({ takes }) => takes(MINUTE), {
    timeoutMs: 5_000,
    retries: 0,
  });
  for (const key of ['a', 'b', 'c']) await create(key);
  await sim.settle(jobs().get('a').ask({ type: 'cancel' }));
  await sim.settle(jobs().forget('b'));
  await sim.advance(5_000);
  expect(attempts.map(({ signal: { reason } }) => `${reason.name} ${reason.reason}`)).toEqual([
    'AbortError cancelled',
    'AbortError cancelled',
    'StepError timeout',
  ]);
});
