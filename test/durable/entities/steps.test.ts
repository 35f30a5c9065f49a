/** `step` in entities of simulated nodes. */

import { expect, test } from 'vitest';
import { type AnyActorLogic, type createMachine, fromPromise, setup } from 'xstate';
import { invocationKey } from '../../../src/durable/index.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { type StepArgs, type StepOptions, step } from '../../../src/machine.ts';
import { EntityNodes, fail, keepError, keepOutput, upTo } from './entity-nodes.ts';

/**
 * A machine that invokes `work` on the event `go`, and keeps its output or error in the context.
 */
function jobOf(work: AnyActorLogic, handlesErrors = true) {
  return setup({ actors: { work } }).createMachine({
    context: ({ input }) => ({ ...(input as { key: string }), result: undefined as unknown }),
    initial: 'idle',
    states: {
      idle: { on: { go: 'working' } },
      working: {
        invoke: {
          id: 'work',
          src: 'work',
          input: ({ context }) => context.key,
          onDone: { target: 'idle', actions: keepOutput },
          ...(handlesErrors && { onError: { target: 'idle', actions: keepError } }),
        },
        on: { cancel: 'idle' },
      },
    },
  } as Parameters<typeof createMachine>[0] as never);
}

interface Call extends StepArgs<string> {
  readonly at: number;
  resolve(output: unknown): void;
  reject(error: unknown): void;
}

/**
 * `begin` gets each call of the step when it starts, and may settle it. The test settles the other
 * calls.
 */
async function startJobs(
  options: StepOptions,
  begin: (call: Call) => void = () => {},
  { nodes = 1, handlesErrors = true, maxAwake = 1_000 } = {},
) {
  const calls: Call[] = [];
  const work = step<unknown, string>(
    (args) =>
      new Promise((resolve, reject) => {
        const call = { ...args, at: site.sim.clock.wallNow(), resolve, reject };
        calls.push(call);
        begin(call);
      }),
    options,
  );
  const machine = jobOf(work, handlesErrors);
  const site: EntityNodes = await EntityNodes.start(
    () => [{ name: 'jobs', machine, maxAwake }],
    nodes,
  );
  const tell = async (type: string, ...keys: readonly string[]) => {
    for (const key of keys) await site.sim.settle(site.get('jobs', key).ask({ type }));
    await site.sim.advance(100);
  };
  const state = async (key = 'a') =>
    (await site.sim.settle(site.get('jobs', key).snapshot())) as {
      readonly context: { readonly result: unknown };
      readonly steps?: readonly { readonly status: string; readonly retryAt: number | null }[];
      readonly halted?: string;
    };
  return { site, calls, tell, state, inputs: () => calls.map(({ input }) => input).join(' ') };
}

const failing = ({ reject, attempt }: Call) => reject(new Error(`503 no. ${attempt}`));

test('the backoff doubles up to its limit, and onError gets the last error', {
  tags: 'slow',
}, async () => {
  const { site, calls, tell, state } = await startJobs({ retries: 4, maxDelayMs: 4_000 }, failing);
  await tell('go', 'a');
  await site.sim.advance(60_000);
  expect(calls.map(({ attempt }) => attempt)).toEqual([1, 2, 3, 4, 5]);
  expect(new Set(calls.map(({ key }) => key)).size).toBe(1);
  const pauses = calls.slice(1).map(({ at }, place) => at - (calls[place]?.at ?? 0));
  const within = (least: number, most: number) =>
    expect.toSatisfy((ms: number) => ms >= least && ms < most + 50);
  expect(pauses).toEqual([
    within(1_000, 1_000),
    within(1_500, 2_000),
    within(3_000, 4_000),
    within(3_000, 4_000),
  ]);
  expect(Math.min(...pauses.slice(2))).toBeLessThan(3_950);
  const { status, value, context } = fieldsOf(await state());
  expect({ status, value, context }).toEqual({
    status: 'active',
    value: 'idle',
    context: { key: 'a', result: { message: '503 no. 5' } },
  });
  await tell('go', 'a');
  expect(calls[5]).toMatchObject({
    attempt: 1,
    key: expect.not.stringMatching(`${calls[0]?.key}$`),
  });
  expect(site.told).toEqual([]);
});

test('an error that is not retryable ends the attempts', { tags: 'slow' }, async () => {
  const declined = Object.assign(new Error('declined'), { retryable: false });
  const { site, calls, tell, state } = await startJobs({}, ({ reject }) => reject(declined));
  await tell('go', 'a');
  await site.sim.advance(60_000);
  expect([calls.length, (await state()).context.result]).toEqual([
    1,
    { message: 'declined', retryable: false },
  ]);
});

test('a backoff is shown in the snapshot, and survives a crash of all nodes', {
  tags: 'slow',
}, async () => {
  const hours = { minDelayMs: 3_600_000 };
  const { site, calls, tell, state } = await startJobs(hours, failing, { nodes: 3 });
  await tell('go', 'a');
  const retryAt = (calls[0]?.at ?? 0) + 3_600_000;
  const paused = { id: 'work', name: 'work', key: calls[0]?.key, status: 'paused', attempt: 1 };
  const steps = [
    { ...paused, lastError: 'Error: 503 no. 1', retryAt: expect.closeTo(retryAt, -1) },
  ];
  expect((await state()).steps).toEqual(steps);
  site.sim.kill(['n1', 'n2', 'n3']);
  site.sim.start();
  await site.sim.advance(8_000);
  expect((await state()).steps).toEqual(steps);
  await site.sim.skip(retryAt - site.sim.clock.wallNow() - 5_000);
  expect(calls.length).toBe(1);
  await site.sim.advance(6_000);
  expect(calls[1]).toMatchObject({ attempt: 2, key: calls[0]?.key, input: 'a' });
  expect(site.told).toEqual([]);
});

test('an entity whose step is in a backoff frees its `maxAwake` slot, and is not blamed for crashes', {
  tags: 'slow',
}, async () => {
  const hours = { minDelayMs: 3_600_000 };
  const { site, tell, inputs } = await startJobs(hours, failing, { maxAwake: 1 });
  await tell('go', 'a', 'b');
  for (const _ of upTo(9)) {
    await site.crash('n1', 500);
    await site.outcome(site.get('jobs', 'a').ask({ type: 'unknown' }));
  }
  expect([inputs(), site.told]).toEqual(['a b', []]);
});

test('the timeout aborts an attempt, whose late result is ignored', async () => {
  const { site, calls, tell, state } = await startJobs({ retries: 1, timeoutMs: 5_000 });
  await tell('go', 'a');
  await site.sim.advance(4_800);
  expect(calls[0]?.signal.aborted).toBe(false);
  await site.sim.advance(1_500);
  expect(calls[0]?.signal.reason).toMatchObject({ name: 'StepError', reason: 'timeout' });
  calls[0]?.resolve('late');
  await site.sim.advance(5_000);
  expect((await state()).context.result).toMatchObject({ reason: 'timeout', attempt: 2 });
});

test('leaving the state aborts the attempt, and cancels a backoff', async () => {
  const { site, calls, tell } = await startJobs({});
  await tell('go', 'a', 'b');
  calls[1]?.reject(new Error('503'));
  await site.sim.advance(100);
  await tell('cancel', 'a', 'b');
  expect(calls[0]?.signal.aborted).toBe(true);
  await site.sim.advance(120_000);
  expect(calls.length).toBe(2);
});

test('permits are granted first in, first out; a step in a backoff holds none, and an aborted attempt holds its permit until it settles', async () => {
  const options = { concurrency: 2, minDelayMs: 20_000 };
  const { site, calls, tell, state, inputs } = await startJobs(options);
  await tell('go', 'a', 'b', 'c', 'd', 'e', 'f');
  expect((await state('c')).steps).toMatchObject([{ status: 'queued', attempt: 0 }]);
  await tell('cancel', 'c', 'a');
  expect(inputs()).toBe('a b');
  calls[0]?.reject(new Error('aborted'));
  await site.sim.advance(100);
  expect(inputs()).toBe('a b d');
  calls[1]?.reject(new Error('503'));
  await site.sim.advance(30_000);
  expect(inputs()).toBe('a b d e');
  expect((await state('b')).steps).toMatchObject([{ status: 'queued', attempt: 1 }]);
  // Two attempts that get their permits at once would race to the store.
  for (const call of calls.slice(2, 4)) {
    call.resolve('ok');
    await site.sim.advance(100);
  }
  expect(inputs()).toBe('a b d e f b');
});

test('the `concurrency` of a step applies to each node separately', { tags: 'slow' }, async () => {
  const { calls, tell } = await startJobs({ concurrency: 2 }, undefined, { nodes: 3 });
  await tell('go', ...upTo(40).map(String));
  expect(calls.length).toBe(6);
});

test('an outage of the store leaks no permit', async () => {
  const obeying = ({ signal, reject }: Call) => signal.addEventListener('abort', reject);
  const { site, calls, tell, inputs } = await startJobs({ concurrency: 1 }, obeying);
  await tell('go', 'a', 'b', 'c');
  site.sim.store.cut();
  calls[0]?.resolve('ok');
  await site.sim.advance(10_000);
  expect(inputs()).toBe('a');
  site.sim.store.heal();
  for (const _ of upTo(4)) {
    await site.sim.advance(5_000);
    calls.at(-1)?.resolve('ok');
  }
  expect(inputs().split(' ').sort()).toEqual(['a', 'b', 'c']);
});

test('the step of a failed child releases its permit, and is not retried', async () => {
  const begun: unknown[] = [];
  const ends: (() => void)[] = [];
  const work = step(
    ({ input }) =>
      new Promise((_, reject) => {
        begun.push(input);
        ends.push(reject);
      }),
    { concurrency: 1 },
  );
  const child = setup({ actors: { work } }).createMachine({
    context: ({ input }) => ({ key: input }),
    invoke: { src: 'work', input: ({ context }: { context: { key: unknown } }) => context.key },
    after: { 1000: { guard: ({ context }) => context.key !== 'c' && fail() } },
  });
  const site = await EntityNodes.start(() => [{ name: 'jobs', machine: jobOf(child) }]);
  for (const key of ['a', 'b', 'c']) await site.outcome(site.get('jobs', key).ask({ type: 'go' }));
  await site.sim.advance(2_000);
  ends[0]?.();
  await site.sim.advance(20_000);
  expect(begun).toEqual(['a', 'c']);
});

test('an attempt that ignores its signal and blocks others is reported once', async () => {
  const { site, tell, inputs } = await startJobs({ concurrency: 1, timeoutMs: 1_000 });
  await tell('go', 'a', 'b');
  await site.sim.advance(300_000);
  expect(inputs()).toBe('a');
  expect(site.told).toEqual([expect.stringMatching(/^entity.troubled jobs\/a: .* holds a permit/)]);
});

test('an attempt that a crash interrupts is repeated under the next attempt number, even with `retries: 0`', async () => {
  const { site, calls, tell, state } = await startJobs({ retries: 0 });
  await tell('go', 'a');
  await site.crash();
  expect(calls[1]).toMatchObject({ attempt: 2, key: calls[0]?.key });
  expect((await state()).steps).toMatchObject([
    { status: 'running', attempt: 2, lastError: expect.stringContaining('interrupted') },
  ]);
});

test('an attempt that kills its process halts the entity; its neighbours keep running', {
  tags: 'slow',
}, async () => {
  let isDying = false;
  const { site, calls, tell, state } = await startJobs({ retries: 1 }, ({ input }) => {
    isDying ||= input === 'bad';
  });
  await tell('go', 'good', 'bad');
  for (const _ of upTo(10)) {
    await site.sim.until(() => isDying, { withinMs: 8_000 }).catch(() => {});
    if (isDying) site.sim.kill('n1', { power: false });
    if (isDying) site.sim.start('n1');
    isDying = false;
  }
  expect(calls.filter(({ input }) => input === 'bad').length).toBe(7);
  const halts = site.told.filter((line) => line.startsWith('entity.halted'));
  expect(halts).toEqual([expect.stringMatching(/^entity.halted jobs\/bad: PoisonError/)]);
  expect((await state('good')).steps).toMatchObject([{ status: 'running' }]);
});

test('a step that crashes too slowly for crash-loop isolation fails after ten attempts', {
  tags: 'slow',
}, async () => {
  const { site, calls, tell, state } = await startJobs({ retries: 2 });
  await tell('go', 'a');
  for (const _ of upTo(11)) await site.crash('n1', 5_000);
  expect(calls.length).toBe(10);
  expect((await state()).context.result).toMatchObject({ reason: 'interrupted', attempt: 10 });
});

test('without onError the entity halts, and each retry makes one more attempt', async () => {
  const { site, calls, tell, state } = await startJobs(
    { minDelayMs: 10 },
    (call) => (call.attempt < 13 ? failing(call) : call.resolve('ok')),
    { handlesErrors: false },
  );
  await tell('go', 'a');
  await site.sim.advance(30_000);
  expect((await state()).halted).toBe('503 no. 11');
  for (const _ of upTo(2)) {
    await site.outcome(site.of('jobs').retry('a'));
    await site.sim.advance(1_000);
  }
  expect((await state()).context.result).toBe('ok');
  expect([calls.length, new Set(calls.map(({ key }) => key)).size]).toEqual([13, 1]);
});

test('a deploy may replace a running promise with a step, or a step in its backoff with a promise, and the idempotency key stays the same', async () => {
  const keys: unknown[] = [];
  const promise = fromPromise(({ self }) => new Promise(() => keys.push(invocationKey(self))));
  const stepped = step(
    async ({ key }) => {
      keys.push(key);
      throw new Error('503');
    },
    { minDelayMs: 60_000 },
  );
  const site = await EntityNodes.start(({ lives }) => [
    { name: 'jobs', machine: jobOf(lives === 2 ? stepped : promise) },
  ]);
  await site.sim.settle(site.get('jobs', 'a').ask({ type: 'go' }));
  await site.crash();
  await site.crash('n1', 61_000);
  expect(keys).toEqual([expect.stringMatching(/^jobs\/a\/.+#1$/), keys[0], keys[0]]);
  expect(await site.sim.settle(site.get('jobs', 'a').snapshot())).not.toHaveProperty('steps');
});

test('a migration renames a step in its backoff and rewrites its input, but keeps its key, its attempt number and its backoff', async () => {
  const calls: unknown[][] = [];
  const work = step(
    async ({ input, attempt, key }) => {
      calls.push([input, attempt, key]);
      throw new Error('503');
    },
    { minDelayMs: 20_000 },
  );
  const next = setup({ actors: { labour: work } }).createMachine({
    initial: 'busy',
    states: { busy: { invoke: { src: 'labour' } } },
  });
  const inputs = { labour: (old: string) => ({ job: old }) };
  const migrate = { 1: { states: { working: 'busy' }, actors: { work: 'labour' }, inputs } };
  const site = await EntityNodes.start(({ lives }) => [
    lives === 1
      ? { name: 'jobs', machine: jobOf(work) }
      : { name: 'jobs', machine: next, version: 2, migrate },
  ]);
  await site.sim.settle(site.get('jobs', 'a').ask({ type: 'go' }));
  await site.crash('n1', 19_000);
  expect(calls.length).toBe(1);
  await site.sim.advance(2_000);
  expect(calls[1]).toEqual([{ job: 'a' }, 2, calls[0]?.[2]]);
  expect(site.told).toEqual([]);
});
