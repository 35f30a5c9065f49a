/** The option `maxWaitMs` of `serve`. */
import { describe, expect, test } from 'vitest';
import type { ReplicaOptions, ServiceAskOptions } from '../../src/index.ts';
import { simulated } from './simulated.ts';

/** Each of the replicas has one slot for `work`, and one for `other`. */
async function world(replicas: number, maxWaitMs: ReplicaOptions['maxWaitMs']) {
  const made = await simulated(replicas + 1);
  const { on, outcome, pause, sim, users } = made;
  const serve = (at: number, options: ReplicaOptions = { maxWaitMs }) => {
    const work = (ms: number) => pause(ms).then(() => `n${at}`);
    const concurrency = { work: 1, other: 1 };
    return outcome(
      on(at).serve(
        'users',
        { work, other: work },
        { concurrency, ifServed: 'replace', ...options },
      ),
    );
  };
  for (let at = 2; at < replicas + 2; at += 1) await serve(at);
  /** Resolves to the outcome, and to its time in tenths of a second. */
  const timed = async (call: Promise<unknown>) => {
    const beganAt = sim.clock.now();
    const result = await call.catch(({ reason }) => reason);
    return [result, Math.round((sim.clock.now() - beganAt) / 100)];
  };
  const ask = (ms: number, options: ServiceAskOptions = {}, method = 'work') =>
    timed(users.ask(method, ms, { timeoutMs: 60_000, ...options }));
  const idOf = (at: number) => sim.node(`n${at}`).cluster.getLocalNodeId();
  /** Takes the slot of `work` on these nodes. */
  const occupy = async (...nodes: number[]) => {
    for (const at of nodes) void ask(20_000, { node: idOf(at) });
    await sim.advance(100);
  };
  return { ...made, ask, idOf, occupy, serve, timed };
}

describe('a call that finds no free slot', () => {
  test('fails as `busy` after `maxWaitMs`, with a cause and a warning', async () => {
    const { eventsOn, occupy, outcome, timed, users } = await world(1, 500);
    const warnings = eventsOn(2, 'warning');
    await occupy(2);
    const call = users.ask('work', 0);
    expect(await outcome(timed(call))).toEqual(['busy', 5]);
    expect(await outcome(call)).toMatchObject({
      delivered: 'no',
      cause: { code: 'MAX_WAIT' },
    });
    expect(warnings).toMatchObject([{ code: 'CHARTMESH_SERVICE_OVERLOADED' }]);
  });

  test('waits as long as its timeout allows with `Infinity`', async () => {
    const { ask, occupy, outcome } = await world(1, Number.POSITIVE_INFINITY);
    await occupy(2);
    expect(await outcome(ask(100))).toEqual(['n2', 200]);
  });

  test('never waits with 0', async () => {
    const { ask, outcome } = await world(1, 0);
    expect(await outcome(Promise.all([ask(0), ask(0)]))).toEqual([
      ['n2', 0],
      ['busy', 0],
    ]);
  });

  test('runs to its end if it gets a slot in time', async () => {
    const { ask, outcome } = await world(1, 500);
    expect(await outcome(Promise.all([ask(300), ask(15_000)]))).toEqual([
      ['n2', 3],
      ['n2', 153],
    ]);
  });

  test('goes to a replica with a free slot', async () => {
    const { ask, occupy, outcome } = await world(2, 500);
    await occupy(2);
    const results = [await outcome(ask(0)), await outcome(ask(0))];
    expect(results.map(([node]) => node)).toEqual(['n3', 'n3']);
    expect(results).toContainEqual(['n3', 5]);
  });

  test('waits once for all replicas together, as an ask and as a stream', async () => {
    const { ask, occupy, outcome, timed, users } = await world(3, 500);
    await occupy(2, 3, 4);
    expect(await outcome(ask(0))).toEqual(['busy', 5]);
    expect(await outcome(timed(users.stream('work', 0).next()))).toEqual(['busy', 5]);
  });

  test('counts its wait on a replica that stops', async () => {
    const { ask, occupy, outcome, serve, sim } = await world(1, 1_000);
    await occupy(2);
    const replica = await serve(2);
    const call = ask(0);
    await serve(1);
    await occupy(1);
    await sim.advance(500);
    void replica.stop();
    expect(await outcome(call)).toEqual(['busy', 10]);
  });

  test('stays with its replica if it has a key or a node', async () => {
    const { ask, idOf, occupy, outcome } = await world(2, 500);
    const by = { key: 'k' };
    const [home] = await outcome(ask(0, { by }));
    const at = Number(home.slice(1));
    await occupy(at);
    expect(await outcome(ask(0, { by }))).toEqual(['busy', 5]);
    expect(await outcome(ask(0, { node: idOf(at) }))).toEqual(['busy', 5]);
  });

  test('waits for its timeout if the object omits its method', async () => {
    const { ask, outcome } = await world(1, { work: 100, other: undefined });
    const calls = ['work', 'work', 'other', 'other'].map((method) => ask(1_000, {}, method));
    expect((await outcome(Promise.all(calls))).map(([result]: unknown[]) => result)).toEqual([
      'n2',
      'busy',
      'n2',
      'n2',
    ]);
  });

  test('gets the limit of methods that replace its own', async () => {
    const { ask, occupy, outcome, serve, sim } = await world(1, undefined);
    await occupy(2);
    const call = ask(0);
    await sim.advance(300);
    await serve(2, { maxWaitMs: 1_000 });
    expect(await outcome(call)).toEqual(['busy', 10]);
  });
});

describe('`serve` refuses', () => {
  const NUMBER = 'must be a number of milliseconds that is 0 or more, got';
  const NO_SLOT = 'limits the wait for a slot, so it needs a method that has a `concurrency`';

  test.each([
    [{ maxWaitMs: -1 }, `maxWaitMs ${NUMBER} -1`],
    [{ maxWaitMs: Number.NaN }, `maxWaitMs ${NUMBER} NaN`],
    [{ maxWaitMs: '5' }, `maxWaitMs ${NUMBER} "5"`],
    [{ maxWaitMs: { work: null } }, `the maxWaitMs of "work" ${NUMBER} null`],
    [{ maxWaitMs: 5, concurrency: undefined }, `maxWaitMs ${NO_SLOT}`],
    [{ maxWaitMs: { other: 5 }, concurrency: { work: 1 } }, `the maxWaitMs of "other" ${NO_SLOT}`],
    [{ maxWaitMs: { wrok: 5 } }, `the maxWaitMs of "wrok" ${NO_SLOT}`],
  ])('%j', async (options, message) => {
    const { serve } = await world(1, undefined);
    expect(await serve(2, options as never)).toMatchObject({
      name: 'InvalidArgumentError',
      message: `Invalid argument: ${message}`,
    });
  });
});
