import { describe, expect, test } from 'vitest';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import type { ReplicaOptions, ServiceCall } from '../../src/index.ts';
import { fail, hang, simulated } from './simulated.ts';

type World = Awaited<ReturnType<typeof simulated>>;

const reportOf = async ({ on, outcome }: World, node = 2) => {
  const { loopback } = ActorsOwner.internals(on(node))?.actors.node ?? fail();
  return (await outcome(loopback.askSystem(['diagnose']))).replicas[0];
};

/** Serves a method of 80 ms on each of the nodes, and notes what runs there. */
async function serveWork(world: World, options: ReplicaOptions, ...nodes: number[]) {
  const ran: unknown[] = [];
  let most = 0;
  const serve = (node: number) => {
    let running = 0;
    const get = async (id: unknown) => {
      ran.push(id);
      running += 1;
      most = Math.max(most, running);
      await world.pause(80);
      running -= 1;
      return 'ok';
    };
    return world.outcome(world.on(node).serve('users', { get, list: get }, options));
  };
  const replicas = [];
  for (const node of nodes) replicas.push(await serve(node));
  return { ran, most: () => most, replicas };
}

describe('`concurrency`', () => {
  test.each([
    ['starves the users of the same method', 'get', { get: 4 }, 0],
    ['does not delay users if it has its own method', 'list', { get: 3, list: 1 }, 20],
  ])('a batch from another node %s', async (_, method, concurrency, answered) => {
    const world = await simulated(3);
    await serveWork(world, { concurrency }, 2);
    const script = world.on(3).service('users', { timeoutMs: 600_000 });
    const batch = Promise.all(Array.from({ length: 400 }, (_, id) => script.ask(method, id)));
    await world.sim.advance(100);
    const users = await world.tally(20, () => world.users.ask('get', 0, { timeoutMs: 1_000 }), 200);
    expect(users.ok ?? 0).toBe(answered);
    expect(await world.sim.settle(batch)).toHaveLength(400);
  });

  test.each([
    [{ concurrency: 0 }, 'concurrency must be a positive integer, or an object with one for each'],
    [{ concurrency: 1.5 }, 'got 1.5'],
    [{ concurrency: '4' }, 'got "4"'],
    [{ concurrency: null }, 'got null'],
    [{ concurrency: { get: -1 } }, 'the concurrency of "get" must be a positive integer, got -1'],
    [{ concurrency: { gett: 1 } }, 'concurrency has an unknown method "gett"'],
    [{ concurency: 1 }, 'concurrency'],
    [4, 'the serve options must be an object'],
  ])('%j is refused by `serve`', async (options, text) => {
    const { on, outcome, users } = await simulated(1);
    const error = await outcome(on(1).serve('users', { get: fail }, options as never));
    expect([error.code, error.message]).toEqual([
      'INVALID_ARGUMENT',
      expect.stringContaining(text),
    ]);
    expect((await outcome(users.ask('get'))).code).toBe('EMPTY_GROUP');
  });

  test.each([
    [3, 3],
    [{ get: 2, list: 3 }, 5],
    [{ get: 2 }, 12],
    [Number.POSITIVE_INFINITY, 20],
  ])('%o lets %i of 20 calls of two methods run at once', async (concurrency, most) => {
    const world = await simulated(2);
    const work = await serveWork(world, { concurrency }, 2);
    const counts = await world.tally(20, (id) => world.users.ask(id % 2 ? 'get' : 'list'), 0);
    expect([counts, work.most()]).toEqual([{ ok: 20 }, most]);
  });

  test('keeps the slot of a call whose caller has left until its promise settles', async () => {
    const world = await simulated(2);
    const work = await serveWork(world, { concurrency: 1 }, 2);
    const asked = [world.users.ask('get', 1, { timeoutMs: 10 }), world.users.ask('get', 2)];
    await world.outcome(Promise.allSettled(asked));
    expect([work.ran, work.most()]).toEqual([[1, 2], 1]);
  });

  test('never starts a waiting call that was cancelled or has timed out', async () => {
    const world = await simulated(2);
    const work = await serveWork(world, { concurrency: 1 }, 2);
    const user = new AbortController();
    void world.pause(20).then(() => user.abort());
    const options = [{}, { signal: user.signal }, { timeoutMs: 40 }, {}];
    const counts = await world.tally(4, (id) => world.users.ask('get', id, options[id]), 0);
    expect([counts, work.ran]).toEqual([{ ok: 2, cancelled: 1, timeout: 1 }, [0, 3]]);
  });

  test('frees the slot of a method that throws or returns at once', async () => {
    const { on, outcome, tally, users } = await simulated(2);
    const get = (id: number) => (id % 2 ? fail() : 'ok');
    await outcome(on(2).serve('users', { get }, { concurrency: 1 }));
    expect(await tally(6, (id) => users.ask('get', id), 0)).toEqual({ ok: 3, failed: 3 });
  });

  test('also counts the running calls of methods that `serve` has replaced', async () => {
    const world = await simulated(2);
    const counts = { running: 0, most: 0 };
    const serve = (version: string) => {
      const get = async () => {
        counts.running += 1;
        counts.most = Math.max(counts.most, counts.running);
        await world.pause(80);
        counts.running -= 1;
        return version;
      };
      return world.on(2).serve('users', { get }, { concurrency: 2, ifServed: 'replace' });
    };
    await world.outcome(serve('old'));
    void world.pause(40).then(() => serve('new'));
    expect(await world.tally(10, () => world.users.ask('get'), 0)).toEqual({ old: 2, new: 8 });
    expect(counts.most).toBe(2);
  });

  test('refuses calls beyond twice `maxDataQueueBytes` of waiting calls', async () => {
    const world = await simulated(2, { limits: { maxDataQueueBytes: 1_000_000 } });
    const warnings = world.eventsOn(2, 'warning');
    await world.outcome(world.on(2).serve('users', { get: hang }, { concurrency: 1 }));
    const bytes = new Uint8Array(100_000);
    const counts = await world.tally(30, () => world.users.ask('get', bytes));
    expect(counts).toEqual({ timeout: 21, busy: 9 });
    expect(warnings[0]).toMatchObject({
      message: expect.stringContaining('too many calls that wait'),
    });
  });
});

describe('a method with a capacity of 50 calls a second', () => {
  test('answers nearly that many at three times the load, and all calls after the peak', async () => {
    const world = await simulated(2);
    const warnings = world.eventsOn(2, 'warning');
    const { ran } = await serveWork(world, { concurrency: 4 }, 2);
    const refused: number[] = [];
    const ask = (id: number) =>
      world.users.ask('get', id, { timeoutMs: 1_000 }).catch((error) => {
        if (error.delivered === 'no') refused.push(id);
        throw error;
      });
    const peak = await world.tally(1_500, ask, 1_000 / 150);
    expect(peak.ok).toBeGreaterThan(0.85 * 500);
    expect(peak.busy).toBeGreaterThan(5 * (peak.timeout ?? 0));
    expect(ran.filter((id) => refused.includes(id as number))).toEqual([]);
    expect(await reportOf(world)).toMatchObject({
      isFailing: false,
      recentFailures: 0,
      recentRefusals: 1_500 - (peak.ok ?? 0),
      overloads: [{ method: 'get', cause: 'overloaded' }],
    });
    expect(warnings).toMatchObject([
      {
        code: 'CHARTMESH_SERVICE_OVERLOADED',
        message: expect.stringContaining('the method "get" of the service "users" is overloaded'),
      },
    ]);
    expect(await world.tally(50, ask, 40)).toEqual({ ok: 50 });
  });

  test('refuses nothing from batches that follow a peak', async () => {
    const world = await simulated(2);
    await serveWork(world, { concurrency: 4 }, 2);
    const ask = () => world.users.ask('get', 0, { timeoutMs: 1_000 });
    expect((await world.tally(600, ask, 1_000 / 150)).busy).toBeGreaterThan(200);
    for (let batch = 0; batch < 3; batch += 1) {
      await world.sim.advance(250);
      expect(await world.tally(12, ask, 0)).toEqual({ ok: 12 });
    }
  });

  test('refuses nothing in a burst that is too large for its timeout', async () => {
    const world = await simulated(2);
    await serveWork(world, { concurrency: 4 }, 2);
    const ask = () => world.users.ask('get', 0, { timeoutMs: 1_000 });
    expect(await world.tally(80, ask, 0)).toEqual({ ok: 48, timeout: 32 });
    expect(await world.tally(32, ask, 0)).toEqual({ ok: 32 });
  });

  test('reports the calls that wait', async () => {
    const world = await simulated(2);
    await serveWork(world, { concurrency: 4 }, 2);
    const asked = Promise.all(Array.from({ length: 10 }, () => world.users.ask('get')));
    await world.sim.advance(40);
    expect(await reportOf(world)).toMatchObject({ running: 4, waiting: 6 });
    await world.outcome(asked);
  });
});

describe.each(['replica', 'node'])('when a %s with waiting calls stops,', (what) => {
  async function stopDuring(count: number, ...nodes: number[]) {
    const world = await simulated(3);
    const work = await serveWork(world, { concurrency: 2 }, ...nodes);
    const ask = (id: number) =>
      world.users.ask('get', id, { timeoutMs: 60_000 }).catch(({ delivered }) => delivered);
    const stop = () => (what === 'node' ? world.sim.node('n2').cluster : work.replicas[0]).stop();
    void world.pause(100).then(stop);
    return { counts: await world.tally(count, ask, 0), ...work };
  }

  test('another replica runs each of them once', async () => {
    const { counts, ran, most } = await stopDuring(400, 2, 3);
    expect([counts, ran.length, most()]).toEqual([{ ok: 400 }, 400, 2]);
  });

  test('the last replica runs them while there is time', async () => {
    expect((await stopDuring(20, 2)).counts).toEqual({ ok: 20 });
  });

  test('the callers of the others learn that those have not run', async () => {
    const { counts, ran } = await stopDuring(400, 2);
    expect([counts.no, ran.length < 200]).toEqual([400 - ran.length, true]);
  });
});

describe('a replica', () => {
  test.each([
    [2, ['self_calls']],
    [{ page: 2, part: 2 }, []],
  ])('with the concurrency %j that calls itself reports %j', async (concurrency, causes) => {
    const world = await simulated(2);
    const page = (_: unknown, call: ServiceCall) =>
      world.on(2).service('users').ask('part', 0, call);
    const part = () => world.pause(10);
    await world.outcome(world.on(2).serve('users', { page, part }, { concurrency }));
    await world.tally(2, () => world.users.ask('page'), 0);
    const { overloads = [] } = await reportOf(world);
    expect(overloads.map(({ cause }: { cause: string }) => cause)).toEqual(causes);
  });

  test('is failing if all its slots hang, although that takes fewer than five failures', async () => {
    const world = await simulated(2);
    await world.outcome(world.on(2).serve('users', { get: hang }, { concurrency: 2 }));
    const isFailingAfterCall = async () => {
      await world.outcome(world.users.ask('get', 0, { timeoutMs: 1_000 }));
      await world.sim.advance(1_100);
      return (await reportOf(world)).isFailing;
    };
    expect([await isFailingAfterCall(), await isFailingAfterCall()]).toEqual([false, true]);
  });

  test('without `concurrency` warns if it keeps reaching a nested call too late', async () => {
    const world = await simulated(2);
    const warnings = world.eventsOn(2, 'warning');
    const get = (_: unknown, call: ServiceCall) =>
      world.pause(2_000).then(() => world.users.ask('part', 0, call));
    await world.outcome(world.on(2).serve('users', { get, part: () => 1 }));
    await world.tally(30, () => world.users.ask('get', 0, { timeoutMs: 1_000 }));
    await world.sim.advance(2_000);
    expect(warnings).toMatchObject([{ message: expect.stringContaining('as `concurrency` to') }]);
  });

  test.each([
    ['keeps working after its callers have left', 2_000, 1],
    ['ends soon after its callers have left', 1_050, 0],
  ])('without `concurrency` that %s warns %i times', async (_, ms, count) => {
    const world = await simulated(2);
    const warnings = world.eventsOn(2, 'warning');
    await world.outcome(world.on(2).serve('users', { get: () => world.pause(ms) }));
    await world.tally(30, () => world.users.ask('get', 0, { timeoutMs: 1_000 }));
    await world.sim.advance(2_000);
    const advice = { message: expect.stringContaining('as `concurrency` to `serve`') };
    expect(warnings).toMatchObject(Array(count).fill(advice));
  });
});
