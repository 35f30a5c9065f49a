/** Stops, rebalancing and failing writes repeat no step needlessly. */
import { describe, expect, test } from 'vitest';
import { keysUpTo, repeated, startJobs } from './jobs.ts';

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
    const { attempts, reports, create, redeploy } = await startJobs(({ takes }) => takes(3_000));
    await create('a');
    await redeploy();
    expect(attempts[0]?.signal.reason).toMatchObject({ name: 'AbortError', reason: 'hand_over' });
    expect(reports).toEqual([
      expect.stringMatching(/^entity.troubled jobs\/a: .*Attempt 1 .* interrupted .*`handOverMs`/),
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

describe('when a node joins', () => {
  const joining = { nodes: 2, running: ['n1'] };

  test('shards move only after their running attempts have ended, and their entities keep answering meanwhile', {
    tags: 'slow',
  }, async () => {
    const { sim, attempts, create, jobs } = await startJobs(({ takes }) => takes(20_000), joining);
    await create(...keysUpTo(10));
    sim.start('n2');
    await sim.advance(10_000);
    const pings = keysUpTo(10).map((key) => jobs('n2').get(key).ask({ type: 'ping' }));
    await sim.settle(Promise.all(pings), { withinMs: 100 });
    await sim.advance(12_000);
    expect([attempts.length, await sim.settle(jobs().count({ in: 'done' }))]).toEqual([10, 10]);
  });

  test('it gets its share of the shards within twice the step timeout, although some attempt is always running', {
    tags: 'slow',
  }, async () => {
    const { sim, attempts, jobs } = await startJobs(({ takes }) => takes(7_000), {
      ...joining,
      timeoutMs: 8_000,
    });
    const createdAt = new Map<string, number>();
    const joinedAt = sim.clock.now() + 8_000;
    for (const [index, key] of keysUpTo(3_000).entries()) {
      if (index === 800) sim.start('n2');
      createdAt.set(key, sim.clock.now());
      void jobs().create(key, key);
      await sim.advance(10);
    }
    const late = attempts.filter(({ at }) => at > joinedAt + 17_000);
    const share = late.filter(({ node }) => node === 'n2').length / late.length;
    const waits = attempts.map(({ at, input }) => at - (createdAt.get(input) ?? 0));
    expect(share).toBeCloseTo(0.5, 1);
    expect(Math.max(...waits)).toBeLessThan(8_000);
    expect(repeated(attempts)).toEqual([]);
  });

  test('and then dies, the steps that were held back for the move still start', {
    tags: 'slow',
  }, async () => {
    const { sim, attempts, create } = await startJobs(
      ({ takes, input }) => takes(input.startsWith('j') ? 3_000 : 40_000),
      joining,
    );
    await create(...keysUpTo(100));
    sim.start('n2');
    await sim.advance(2_000);
    await create(...keysUpTo(100).map((key) => `long-${key}`));
    await sim.advance(2_000);
    await create(...keysUpTo(40).map((key) => `held-${key}`));
    await sim.advance(100);
    expect(attempts.length).toBeLessThan(240);
    sim.kill('n2', { power: false });
    await sim.advance(6_000);
    expect(new Set(attempts.map(({ input }) => input)).size).toBe(240);
  });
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
