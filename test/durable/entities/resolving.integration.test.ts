/** `resolve` ends the call that the operator saw, and starts no other call that may have run. */
import { expect, test } from 'vitest';
import { type AnyActorLogic, fromPromise } from 'xstate';
import { CONFIRMED } from '../../../src/durable/admin.ts';
import { defineKind } from '../../../src/durable/index.ts';
import { hasNoAttempt, type StepOptions, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

/** An order that has halted while it paid Ann and Bob. A thank-you note follows Ann's payment. */
async function paying(
  options: StepOptions<string> = {},
  others: { [name: string]: 'promise' } = {},
) {
  const calls: string[] = [];
  const call = async ({ input }: { input: string }) => {
    calls.push(input);
    if (calls.length === 1) throw new Error('no response');
    if (calls.length === 2) await new Promise(() => {});
  };
  const logic = (name: string): AnyActorLogic =>
    others[name] ? fromPromise(call) : step(call, { retries: 0, ...options });
  const invoking = (id: string, onDone: string) => ({ invoke: { id, src: id, input: id, onDone } });
  const entry = () => void calls.push('action');
  const machine = machineWith(
    { ann: logic('ann'), bob: logic('bob'), note: logic('note') },
    {
      type: 'parallel',
      on: { ping: {} },
      states: {
        ann: {
          initial: 'paying',
          states: {
            paying: invoking('ann', 'thanking'),
            thanking: {
              ...invoking('note', 'paid'),
              entry,
              on: { skip: { guard: hasNoAttempt('note'), target: 'skipped' } },
            },
            paid: {},
            skipped: {},
          },
        },
        bob: { initial: 'paying', states: { paying: invoking('bob', 'paid'), paid: {} } },
      },
    },
  );
  const kind = defineKind({ name: 'orders', machine, history: { keepMs: 1e9 } });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'o');
  return {
    site,
    calls,
    retry: (given = {}) => site.run(site.of(kind).retry('o', given)),
    resolve: (name: string, given?: object) =>
      site.run(site.of(kind).resolve('o', name, { output: null }, given)),
    state: () => site.snapshot(kind, 'o'),
  };
}

const PAID = { ann: 'paid', bob: 'paid' };

test.each([
  ['steps', {}, {}],
  ['steps with atMostOnce', { atMostOnce: true }, {}],
  ['promises', {}, { bob: 'promise', note: 'promise' }],
] as const)('resolving two halted %s repeats neither', async (_, options, others) => {
  const { site, calls, resolve, state } = await paying(options, others);
  await resolve('ann');
  await site.crash();
  expect(calls).toEqual(['ann', 'bob']);
  expect(await state()).toMatchObject({
    value: { ann: 'thanking', bob: 'paying' },
    halted: expect.stringMatching(/outcome of the step "bob" is unknown.* with: .*no response/),
  });
  await resolve('bob');
  expect(calls).toEqual(['ann', 'bob', 'action', 'note']);
  expect(await state()).toMatchObject({ value: PAID });
});

test('`retry` resumes an entity that is still halted after one of its two steps was resolved', async () => {
  const { calls, resolve, retry, state } = await paying();
  await resolve('ann');
  await retry();
  expect(calls.toSorted()).toEqual(['action', 'ann', 'bob', 'bob', 'note']);
  expect(await state()).toMatchObject({ value: PAID });
});

test('after another step is resolved, a confirmed retry still repeats the `atMostOnce` step that halted the entity', async () => {
  const { calls, resolve, retry, state } = await paying({ atMostOnce: true });
  await resolve('bob');
  await retry({ [CONFIRMED]: (await state()).steps });
  expect(calls).toEqual(['ann', 'bob', 'ann', 'action', 'note']);
  expect(await state()).toMatchObject({ value: PAID });
});

test('`hasNoAttempt` holds for the step after a resolved one, while another step keeps the entity halted', async () => {
  const { resolve, retry, state } = await paying();
  await resolve('ann');
  await retry({ event: { type: 'skip' } });
  expect((await state()).value).toEqual({ ann: 'skipped', bob: 'paid' });
});

test('a `resolve` that leaves the entity halted applies once, even if the reply to its write is lost', async () => {
  const { site, calls, resolve, state } = await paying();
  site.sim.store.loseReply('n1');
  await resolve('ann');
  expect([calls, (await state()).value]).toEqual([
    ['ann', 'bob'],
    { ann: 'thanking', bob: 'paying' },
  ]);
});

test('`resolve` is refused if its `idempotencyKey` is not that of the step', async () => {
  const { resolve, state } = await paying();
  const before = await state();
  const [ann, bob] = before.steps.map(({ key }: { key: string }) => key);
  expect(await resolve('ann', { idempotencyKey: bob })).toMatchObject({
    reason: 'unexpected',
    delivered: 'no',
    message: expect.stringContaining(`"ann" has the idempotency key "${ann}", and not "${bob}"`),
  });
  expect(await state()).toMatchObject({ value: before.value, halted: before.halted });
  await resolve('ann', { idempotencyKey: ann });
  expect((await state()).value.ann).toBe('thanking');
});

test.each(['', null, 7])('`resolve` refuses the `idempotencyKey` %j', async (idempotencyKey) => {
  const { resolve } = await paying();
  expect(String(await resolve('ann', { idempotencyKey }))).toContain('must be the key of a step');
});

test('resolve takes the stored id of a halted step that a deploy has renamed', async () => {
  let calls = 0;
  const pay = step(() => Promise.reject(new Error(`call ${++calls}`)), { atMostOnce: true });
  const kindWith = (id: string) => {
    const states = { paying: { invoke: { id, src: 'pay', onDone: 'paid' } }, paid: {} };
    const machine = machineWith({ pay }, { initial: 'paying', states });
    return defineKind({ name: 'orders', machine });
  };
  const [old, next] = [kindWith('seller'), kindWith('merchant')];
  const site = await KindNode.start([old]);
  await site.create(old, 'o');
  site.kinds = [next];
  await site.crash();
  const [{ id, key }] = (await site.snapshot(next, 'o')).steps;
  const resolve = (idempotencyKey: string) =>
    site.run(site.of(next).resolve('o', id, { output: null }, { idempotencyKey }));
  expect(await resolve('another')).toMatchObject({ reason: 'unexpected' });
  await resolve(key);
  expect([id, calls, (await site.snapshot(next, 'o')).value]).toEqual(['seller', 1, 'paid']);
});
