/**
 * How the stored outputs of steps and `reopen` interact with checkpoints, refused commands, spawned
 * steps and events that were not stored.
 */
import { expect, test } from 'vitest';
import { type AnyActorLogic, assign, enqueueActions, spawnChild } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { EntityError } from '../../../src/errors/durable.ts';
import { type StepArgs, startEntity, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

async function created(call: AnyActorLogic, config: Parameters<typeof machineWith>[1]) {
  const kind = defineKind({ name: 'jobs', machine: machineWith({ call, other: call }, config) });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'j');
  const command = (name: string, ...args: unknown[]) => site.run(site.of(kind)[name]('j', ...args));
  return { site, command, state: () => site.snapshot(kind, 'j') };
}

/** An entity that a delay halts while its step runs. `use` gets the arguments of the attempt. */
async function haltedDuringCall(use: (args: StepArgs<unknown>) => void = () => {}) {
  const attempts: StepArgs<unknown>[] = [];
  let answer = (_: string) => {};
  let failures = 1;
  const call = step((args) => {
    attempts.push(args);
    use(args);
    return new Promise((resolve) => {
      answer = resolve;
    });
  });
  const job = await created(call, {
    invoke: { src: 'call', onDone: { actions: assign({ id: ({ event }) => event.output }) } },
    after: { 100: { actions: assign(() => (failures-- > 0 ? JSON.parse('') : {})) } },
  });
  return { ...job, attempts, first: attempts[0] as StepArgs<unknown>, answer };
}

const checkpoint = ({ progress, report }: StepArgs<unknown>) => report(Number(progress ?? 0) + 1);

test('a halt aborts a running attempt that uses checkpoints, either immediately or when it first uses one', async () => {
  expect((await haltedDuringCall(checkpoint)).first.signal.aborted).toBe(true);
  const { first } = await haltedDuringCall();
  first.report('a token of a stream');
  expect(first.signal.aborted).toBe(false);
  checkpoint(first);
  expect(first.signal.aborted).toBe(true);
});

test('a refused `resolve` or `retry` does not abort an attempt that is still running in a halted entity', async () => {
  const { site, command, state, attempts, answer } = await haltedDuringCall();
  expect(await command('resolve', 'typo', { output: 1 })).toMatchObject({ reason: 'unexpected' });
  expect(await command('retry', { event: { type: 'typo' } })).toMatchObject({
    reason: 'no_transition',
  });
  answer('late');
  await site.sim.advance(100);
  await command('retry');
  expect([attempts.length, (await state()).context.id]).toEqual([1, 'late']);
});

test('a node that stops while an attempt is still running in a halted entity reports the interruption', async () => {
  const { site } = await haltedDuringCall();
  await site.sim.settle(site.sim.node('n1').cluster.stop());
  expect(site.troubles).toEqual([expect.stringContaining('interrupted by the shutdown')]);
});

test('`retry` passes the original output of a step to onDone, even if the failed transition changed it in place', async () => {
  let failures = 1;
  const actions = [
    assign(({ event }) => ({ first: event.output.shift() })),
    assign(() => (failures-- > 0 ? JSON.parse('') : {})),
  ] as never;
  const { command, state } = await created(
    step(async () => [1, 2]),
    { invoke: { src: 'call', onDone: { actions } } },
  );
  await command('retry');
  expect((await state()).context.first).toBe(1);
});

test("only `outputs: 'discard'` runs a step again whose output made the state unstorable", async () => {
  const { command, state } = await created(
    step(async ({ attempt }) => attempt),
    {
      invoke: {
        src: 'call',
        onDone: { actions: assign({ id: ({ event }) => (event.output === 1 ? Math.abs : 2) }) },
      },
    },
  );
  expect(await state()).toHaveProperty('halted');
  expect(await command('retry')).toMatchObject({ reason: 'halted' });
  await command('retry', { outputs: 'discard' });
  expect((await state()).context.id).toBe(2);
});

test("an `atMostOnce` step is retried if it throws a self-made `EntityError` with `delivered: 'no'`", async () => {
  const error = new EntityError('stock/a', 'timeout', 'no');
  const call = step(async ({ attempt }) => (attempt === 1 ? Promise.reject(error) : attempt), {
    atMostOnce: true,
  });
  const { state } = await created(call, {
    invoke: { src: 'call', onDone: { actions: assign({ id: ({ event }) => event.output }) } },
  });
  expect((await state()).context.id).toBe(2);
});

async function reopenedIn(states: object, accept: readonly string[] = []) {
  const { command } = await created(
    step(async () => {}),
    { initial: 'over', states: { over: { type: 'final' }, ...states } },
  );
  return command('reopen', { from: 'over', to: 'target', accept });
}

test('`reopen` lists as risks the steps that the target state spawns and the entities that it creates', async () => {
  const entry = enqueueActions(({ enqueue }) => {
    enqueue.spawnChild('call');
    enqueue(startEntity('mails', () => ({ key: 'm' })));
  });
  expect(
    await reopenedIn({ target: { always: 'next' }, next: { entry, exit: spawnChild('other') } }),
  ).toMatchObject({
    reason: 'undecided',
    plan: { risks: [{ name: 'other' }, { name: 'start:mails' }, { name: 'call' }] },
  });
});

test.for<[string, (args: { event: { type: string } }) => unknown]>([
  ['passes on', ({ event }) => event],
  ['spreads', ({ event }) => ({ ...event })],
  ['probes', ({ event }) => 'cents' in event],
  ['narrows', ({ event }) => event.type === 'pay'],
])(
  '`reopen` refuses a target state whose invoke input %s the triggering event, which is not stored',
  async ([, input]) => {
    expect(
      await reopenedIn({ target: { invoke: { src: 'call', input } } }, ['call']),
    ).toMatchObject({
      reason: 'bad_target',
      message: expect.stringContaining('that event is not stored'),
    });
  },
);
