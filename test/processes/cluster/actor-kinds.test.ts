/** XState actors in another process, whose location is transparent to the caller. */
import { firstValueFrom, take, toArray } from 'rxjs';
import { expect, test } from 'vitest';
import { assign, createActor, sendTo, setup, waitFor } from 'xstate';
import type { Ref } from '../../../src/index.ts';
import { downOf } from '../../actors/downs.ts';
import { otherProcess } from '../../support/other-process.ts';

const both = otherProcess();

test('a remote machine supports spawn with an input, send, ask, snapshot and stop', async () => {
  const { actors, there } = both();
  const counter = await actors.spawn('counter', { on: there, input: { from: 40 } });
  counter.send({ type: 'add', by: 1 });
  counter.send({ type: 'add', by: 1 });
  expect(await counter.ask({ type: 'read' })).toBe(42);
  expect(await counter.snapshot()).toMatchObject({ value: 'counting', context: { count: 42 } });
  expect(await counter.stop()).toBe(true);
  await expect(counter.ask({ type: 'read' })).rejects.toMatchObject({
    reason: 'no_actor',
    delivered: 'no',
  });
});

test('a local machine and a machine in another process can send events to each other', async () => {
  const { actors, there } = both();
  const counter = await actors.spawn('counter', { on: there, input: { from: 7 } });
  const asker = setup({
    types: {
      context: {} as { readonly count: number },
      events: {} as
        | { readonly type: 'begin'; readonly with: Ref }
        | { readonly type: 'counted'; readonly count: number; readonly from: Ref },
    },
    actions: {
      ask: ({ event, self }) =>
        event.type === 'begin' && event.with.send({ type: 'pass', to: self }),
      keep: assign(({ event }) => (event.type === 'counted' ? { count: event.count } : {})),
    },
  }).createMachine({
    context: { count: 0 },
    initial: 'asking',
    states: {
      asking: {
        on: {
          begin: { actions: 'ask' },
          counted: {
            target: 'answered',
            // The reply has a reference to its sender, which is a target like any actor.
            actions: [
              'keep',
              sendTo(
                ({ event }) => event.from,
                () => ({ type: 'add', by: 1 }),
              ),
            ],
          },
        },
      },
      answered: {},
    },
  });
  const asking = createActor(asker).start();
  actors.expose(asking);
  asking.send({ type: 'begin', with: counter });
  const { context } = await waitFor(asking, (state) => state.matches('answered'));
  expect(context.count).toBe(7);
  expect(await counter.ask({ type: 'read' })).toBe(8);
});

test.each([
  ['promise', { reason: 'normal', output: 42 }],
  ['broken promise', { reason: 'error', error: { name: 'RangeError', message: 'it broke' } }],
  ['observable', { reason: 'normal' }],
  ['broken observable', { reason: 'error', error: { name: 'RangeError', message: 'it broke' } }],
])(
  'a monitor receives the result or error when a %s actor in another process ends',
  async (behavior, end) => {
    const { here, actors, there } = both();
    let open = () => {};
    const opened = new Promise<void>((resolve) => {
      open = resolve;
    });
    actors.behaviors.register(`gate of ${behavior}`, () => opened);
    const gate = await actors.spawn(`gate of ${behavior}`);
    const ref = await actors.spawn(behavior, { on: there, input: { gate, value: 21 } });
    const told = downOf(here, ref);
    await (await actors.spawn('echo', { on: there })).ask('behind the monitor');
    open();
    expect(await told).toMatchObject(end);
  },
);

test.each([
  ['transition', undefined, { type: 'add', by: 2 }, 0],
  ['callback', 40, { type: 'add', by: 2 }, 42],
])('a %s actor in another process answers an ask', async (behavior, input, event, answer) => {
  const { actors, there } = both();
  const ref = await actors.spawn(behavior, { on: there, input });
  expect(await ref.ask(event)).toBe(answer);
});

test('`snapshots$` emits each state of a machine in another process, and a monitor receives its output when it ends', async () => {
  const { here, actors, there } = both();
  const counter = await actors.spawn('counter', { on: there });
  const states = firstValueFrom(counter.snapshots$.pipe(take(2), toArray()));
  const end = downOf(here, counter);
  await counter.snapshot();
  counter.send({ type: 'add', by: 5 });
  expect(await states).toMatchObject([{ context: { count: 0 } }, { context: { count: 5 } }]);
  counter.send({ type: 'finish' });
  expect(await end).toMatchObject({ reason: 'normal', output: 5 });
});
