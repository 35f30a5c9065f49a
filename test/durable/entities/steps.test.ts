/** `step` in entities of simulated nodes. */

import { expect, test } from 'vitest';
import { fromPromise, setup } from 'xstate';
import { invocationKey } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { EntityNodes, fail, upTo } from './entity-nodes.ts';
import { type Call, failing, jobOf, startJobs } from './steps.fixtures.ts';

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
