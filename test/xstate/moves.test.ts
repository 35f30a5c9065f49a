/** Tests the behaviour of XState that moving a running machine to another node relies on. */
import { expect, test } from 'vitest';
import { assign, createActor, createMachine, SimulatedClock } from 'xstate';
import { DelayRecorder } from '../../src/xstate/delays.ts';
import { reserveIds } from '../../src/xstate/systems.ts';

test('a spawned child does not get an id that `reserveIds` has reserved', () => {
  const add = { actions: assign({ child: ({ spawn }) => spawn(createMachine({})) }) };
  const actor = createActor(createMachine({ on: { add } } as object)).start();
  const idAfter = (count: number) => `x:${Number(actor.sessionId.slice(2)) + count}`;
  reserveIds(actor.system, new Set([idAfter(1), idAfter(2)]));
  actor.send({ type: 'add' });
  expect(Object.keys(actor.getSnapshot().children)).toEqual([idAfter(3)]);
});

test('`DelayRecorder` lists a timer until it fires or is cancelled', () => {
  const clock = new SimulatedClock();
  const timers = {
    setTimeout: clock.setTimeout.bind(clock),
    clearTimeout: (id: unknown) => clock.clearTimeout(Number(id)),
  };
  const delays = new DelayRecorder(timers, () => clock.now());
  const machine = createMachine({
    initial: 'a',
    states: { a: { after: { 10: 'b', 20: 'b' } }, b: { after: { 50: 'a' } } },
  });
  const actor = createActor(machine, { clock: delays.clock });
  delays.watch(actor.system, []);
  actor.start();
  expect(delays.pending.map(({ dueAt }) => dueAt)).toEqual([10, 20]);
  clock.increment(10);
  expect(delays.pending.map(({ dueAt }) => dueAt)).toEqual([60]);
});
