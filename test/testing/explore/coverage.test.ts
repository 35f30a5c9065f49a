/** Violations that are easy to miss, and mistakes in a scenario that must not let a search pass. */
import { expect, test } from 'vitest';
import { type AnyStateMachine, assign, createMachine, enqueueActions, spawnChild } from 'xstate';
import {
  call,
  NONE,
  once,
  type Parts,
  search,
  switched,
  tolerant,
  violation,
} from './coverage.fixtures.ts';

test('`explore` keeps running a scenario action after its ask has timed out, and finds the bug that follows', async () => {
  const machine = createMachine({
    initial: 'idle',
    states: { idle: { meta: { defer: ['good'] }, on: { bad: 'bad' } }, bad: { on: { good: {} } } },
  });
  const start: Parts['start'] = ({ will }, send) =>
    will('Ann', () => send('good').catch(() => send('bad')));
  await expect(search(machine, { start }, NONE)).rejects.toMatchObject(violation('10 s later'));
});

test.each([
  ['a type error', () => Reflect.get(null as never, 'x'), "The fake 'call' threw"],
  ['a failed assertion', () => expect(1).toBe(2), "The fake 'call' threw"],
  ['a wait outside the simulation', () => new Promise(() => {}), "'call' has not returned"],
])('`explore` fails with `scenario_failed` for %s in a fake', async (_, fake, text) => {
  await expect(search(tolerant(), { steps: { call: fake } }, NONE)).rejects.toMatchObject({
    reason: 'scenario_failed',
    message: expect.stringContaining(text),
  });
});

test('`explore` fails with `scenario_failed` for a scenario action that never finishes', async () => {
  const start: Parts['start'] = ({ will }) => will('Ann', () => new Promise(() => {}));
  await expect(search(switched, { start }, NONE)).rejects.toMatchObject({
    reason: 'scenario_failed',
    message: expect.stringContaining('"Ann" never finishes'),
  });
});

test.each([
  ['spawnChild', { entry: spawnChild(once) }],
  ['a first action', { entry: enqueueActions(({ enqueue }) => enqueue.spawnChild(once)) }],
  ['an assign', { on: { go: { actions: assign({ child: ({ spawn }) => spawn(once) }) } } }],
])(
  '`explore` refuses a step that %s spawns by reference instead of by name, because it cannot be faked',
  async (_, config) => {
    const machine = createMachine(config as object, { actors: { call: once } });
    const start: Parts['start'] = ({ will }, send) => will('Ann', () => send('go'));
    await expect(search(machine, { ...call, start }, NONE)).rejects.toMatchObject({
      reason: 'missing_fake',
      message: expect.stringContaining("use spawn('name')"),
    });
  },
);

test('`explore` refuses a machine whose `transition` method is overridden', async () => {
  const transition: AnyStateMachine['transition'] = (snapshot) => snapshot;
  const wrapped = Object.assign(Object.create(switched), { transition });
  await expect(search(wrapped, {})).rejects.toThrow("'k' wraps its machine");
});
