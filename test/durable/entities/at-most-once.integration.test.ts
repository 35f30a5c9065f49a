import { describe, expect, test } from 'vitest';
import { type AnyActorLogic, assign, fromPromise } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { limit, step } from '../../../src/machine.ts';
import { atMostOnce, confirming, fails, forever, INTERRUPTED } from './at-most-once.fixtures.ts';
import { startJobs } from './jobs.ts';
import { KindNode, machineWith } from './kind-node.ts';

test('with `atMostOnce` and a limit, a crash fails only the running call, and the queued calls run afterwards', async () => {
  const { sim, attempts, create, crash, stateOf } = await startJobs(({ takes }) => takes(2_000), {
    atMostOnce,
    limit: limit('provider', { concurrency: 1 }),
  });
  for (const key of ['a', 'b', 'c']) await create(key);
  await sim.advance(500);
  await crash('n1', 90_000);
  const values = [];
  for (const key of ['a', 'b', 'c']) values.push((await stateOf(key))?.value);
  expect(attempts.map(({ input }) => input)).toEqual(['a', 'b', 'c']);
  expect(values).toEqual(['failed', 'done', 'done']);
});

describe('in an entity that an `atMostOnce` step has halted', () => {
  test('a retry that is sent again after a crash repeats the call only once', async () => {
    const site = await startJobs(
      ({ attempt, node }) => {
        if (attempt === 1) throw new Error('504');
        if (attempt === 2) site.sim.kill(node, { power: false });
        return forever();
      },
      { atMostOnce, halts: true, nodes: 2 },
    );
    await site.create('a');
    await site.sim.advance(100);
    const caller = site.attempts[0]?.node === 'n1' ? 'n2' : 'n1';
    const seen = { timeoutMs: 30_000, ...confirming(await site.stateOf('a')) };
    await site.sim.settle(site.jobs(caller).retry('a', seen)).catch(() => {});
    await site.sim.advance(10_000);
    expect(site.attempts).toHaveLength(2);
    expect(await site.stateOf('a', caller)).toHaveProperty('halted');
  });
});

describe('with parallel `atMostOnce` steps', () => {
  async function posting(handlesErrors: boolean) {
    const calls: string[] = [];
    const post = step<unknown, string>(
      async ({ input, attempt }) => {
        calls.push(input);
        if (attempt === 1) await (input === 'failing' ? fails({})() : forever());
      },
      { atMostOnce },
    );
    const region = (id: string, onError?: string) => ({
      initial: 'posting',
      states: {
        posting: { invoke: { id, src: 'post', input: id, onDone: 'posted', onError } },
        posted: {},
        unknown: {},
      },
    });
    const states = {
      hanging: region('hanging', handlesErrors ? 'unknown' : undefined),
      failing: region('failing'),
    };
    const kind = defineKind({
      name: 'posts',
      machine: machineWith({ post }, { type: 'parallel', states }),
    });
    const site = await KindNode.start([kind]);
    await site.create(kind, 'p');
    const state = () => site.snapshot(kind, 'p');
    const retry = async (options?: object) =>
      site.run(site.of(kind).retry('p', options ?? confirming(await state())));
    return { calls, retry, state };
  }

  test('a confirmed retry repeats only the step whose error has halted the entity', async () => {
    const { calls, retry, state } = await posting(true);
    await retry();
    expect(calls).toEqual(['hanging', 'failing', 'failing']);
    expect((await state()).value).toEqual({ hanging: 'unknown', failing: 'posted' });
  });

  test('an interrupted step without onError halts the entity again at the first confirmed retry, and both steps run at the second', async () => {
    const { calls, retry, state } = await posting(false);
    await retry();
    expect(calls).toEqual(['hanging', 'failing']);
    expect((await state()).halted).toMatch(INTERRUPTED);
    await retry();
    expect((await state()).value).toEqual({ hanging: 'posted', failing: 'posted' });
  });

  test('after an unconfirmed retry has changed which step halts the entity, no call is repeated until each step has been confirmed', async () => {
    const { calls, retry, state } = await posting(false);
    await retry({});
    expect((await state()).halted).toMatch(/#1 was interrupted/);
    await retry();
    expect(calls).toEqual(['hanging', 'failing']);
    expect((await state()).halted).toMatch(/#2 was interrupted/);
    await retry();
    expect((await state()).value).toEqual({ hanging: 'posted', failing: 'posted' });
  });
});

describe('after a deploy adds `atMostOnce`', () => {
  const kindWith = (post: AnyActorLogic) => {
    const keep = assign({ reason: ({ event }) => event.error.reason });
    const invoke = { id: 'post', src: 'post', onError: { target: 'unknown', actions: keep } };
    const config = {
      context: {},
      initial: 'posting',
      states: { posting: { invoke }, unknown: {} },
    };
    return defineKind({ name: 'posts', machine: machineWith({ post }, config) });
  };

  test.each([
    ['a stored promise', fromPromise(forever)],
    ['a step in its backoff', step(fails({}), { minDelayMs: 20_000 })],
  ])('the call of %s is not repeated, and onError gets `not_repeated`', async (_, before) => {
    let calls = 0;
    const [old, next] = [kindWith(before), kindWith(step(async () => ++calls, { atMostOnce }))];
    const site = await KindNode.start([old]);
    await site.create(old, 'p');
    site.kinds = [next];
    await site.crash();
    await site.sim.advance(30_000);
    const { value, context } = await site.snapshot(next, 'p');
    expect([calls, value, context]).toEqual([0, 'unknown', { reason: 'not_repeated' }]);
  });
});
