import { expect, expectTypeOf, test } from 'vitest';
import { fromPromise, setup, spawnChild } from 'xstate';
import { defineKind, type EntitiesOf } from '../../src/durable/index.ts';
import { createCluster } from '../../src/index.ts';
import { askEntity, limit, type ReplyTo, runEntity, startEntity, step } from '../../src/machine.ts';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { counter } from './site.ts';

const start = startEntity('mails', () => ({}));
const limited = step(async () => {}, { limit: limit('bank', { concurrency: 1 }) });

test.for<[string, object]>([
  ['name must be', { name: 'a/b' }],
  ['1 to 249 bytes', { name: 'x'.repeat(250) }],
  ['store', { store: {} }],
  ['input must be a function', { input: {} }],
  ['schema must', { schema: {} }],
  ['forgetAfterMs must', { forgetAfterMs: 0 }],
  ['must be a state machine', { machine: fromPromise(async () => {}) }],
  ['uses meta.defer', { machine: counter({ meta: { defer: ['add'] } }) }],
  [
    '"lot.open" of "lots" uses startEntity',
    { machine: counter({ on: { go: { actions: start } } }) },
  ],
  ['uses startEntity', { machine: counter({}, { child: counter({ exit: start }) }) }],
  ['uses askEntity', { machine: counter({ invoke: { src: askEntity('shows', 'hold') } }) }],
  [
    'uses runEntity',
    { machine: counter({ entry: spawnChild(runEntity('mails', { cancel: null })) }) },
  ],
  ['"limited" in the setup of "lots" uses a limit', { machine: counter({}, { limited }) }],
])(
  '`rooms` refuses an invalid or unsupported kind with an error that contains: %s',
  ([text, options]) => {
    expect(() => rooms(createCluster(), { name: 'lots', ...options })).toThrow(text);
  },
);

test('`rooms` refuses a second call with the same name, and options such as `feeds` and `once` that need a store', async () => {
  const [cluster, machine] = [createCluster(), counter({}, { plain: step(async () => {}) })];
  expect(() => rooms(cluster, defineKind({ name: 'lots', machine, feeds: ['a'] }))).toThrow(
    'feeds',
  );
  const lots = rooms(cluster, defineKind({ name: 'lots', machine, requireNames: true }));
  expect(() => rooms(cluster, { name: 'lots' })).toThrow('already called with the name "lots"');
  await expect(lots.list()).rejects.toMatchObject({ reason: 'stopped' });
  await expect(lots.get('a').ask({ type: 'add' }, { once: 'a' } as object)).rejects.toThrow('once');
});

test('the handle of `rooms` takes its types from the machine, and a handle of `entities` is assignable to it', () => {
  const machine = setup({
    types: {
      input: {} as { cents: number },
      context: {} as { cents: number },
      events: {} as { type: 'bid'; cents: number; replyTo?: ReplyTo<boolean> },
    },
  }).createMachine({ context: ({ input }) => input, initial: 'open', states: { open: {} } });
  const kind = defineKind({ name: 'lots', machine });
  const lots = rooms(createCluster(), kind);
  expect(lots.get('vase')).toMatchObject({ kind: 'lots', key: 'vase' });
  expectTypeOf((durable: EntitiesOf<typeof kind>): Rooms<typeof machine> => durable).toBeFunction();
  expectTypeOf(async () => {
    const lot = await lots.create('vase', { cents: 1 });
    expectTypeOf(await lot.ask({ type: 'bid', cents: 2 })).toEqualTypeOf<boolean>();
    expectTypeOf((await lots.list({ in: 'open' }))[0]?.context.cents).toEqualTypeOf<
      number | undefined
    >();
    // @ts-expect-error: the input is required
    await lots.create('vase');
    // @ts-expect-error: the event lacks a field
    await lot.ask({ type: 'bid' });
    // @ts-expect-error: the machine has no such state
    await lots.list({ in: 'shut' });
  }).toBeFunction();
});
