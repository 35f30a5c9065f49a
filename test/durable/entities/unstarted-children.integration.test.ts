/** Children that one transition both starts and stops, which XState never starts. */
import { describe, expect, test } from 'vitest';
import {
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { askEntity, runEntity, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

const receipts = defineKind({
  name: 'receipts',
  machine: createMachine({
    initial: 'new',
    states: { new: { on: { sign: 'signed' } }, signed: {} },
  }),
});
const mail = step(async () => {});
const actors = {
  detached: runEntity('receipts', { cancel: null }),
  attached: runEntity('receipts', { cancel: { type: 'cancel' } }),
  ask: askEntity('receipts', 'sign'),
  promise: fromPromise(async () => {}),
  nested: machineWith({ mail }, { invoke: { src: 'mail' } }),
  listener: fromCallback(() => {}),
  mail,
};
const input = { key: 'r' };
const spawn = (src: string, more = {}) => spawnChild(src, { id: 'it', input, ...more });
/**
 * A state that is never entered. Its `invoke` has the same id as the spawned child, and must not be
 * confused with it.
 */
const other = { invoke: { id: 'it', src: 'detached', input } };
const final = { type: 'final' };

/** Creates an order that enters the state `last`, by an event or as it starts. */
async function entered(last: object, initial = 'open') {
  const states = { open: { on: { close: 'last' } }, last, over: final, idle: {}, other };
  const machine = machineWith(actors, { context: {}, initial, states } as never);
  const orders = defineKind({ name: 'orders', machine });
  const site = await KindNode.start([orders, receipts]);
  await site.create(orders, 'o');
  if (initial === 'open') await site.ask(orders, 'o', 'close');
  return { site, orders, children: await site.run(site.of(receipts).list()) };
}

describe.each(['open', 'last'])(
  'for actors that one transition both starts and stops (initial state: %s)',
  (initial) => {
    test.each([
      ['spawned by a final state', { ...final, entry: spawn('detached') }],
      ['spawned without an id', { ...final, entry: spawn('detached', { id: undefined }) }],
      ['spawned with a systemId', { ...final, entry: spawn('detached', { systemId: 'r' }) }],
      ['spawned before an `always`', { entry: spawn('detached'), always: 'over' }],
      [
        'spawned in an assign',
        { ...final, entry: assign(({ spawn }) => ({ it: spawn('detached', { input }) })) },
      ],
      ['spawned and stopped', { entry: [spawn('detached'), stopChild('it')] }],
      ['invoked by a final state', { ...final, invoke: { src: 'detached', input } }],
      ['invoked by a transient state', { invoke: { src: 'detached', input }, always: 'idle' }],
    ])('a child with `cancel: null` is created if it is %s', async (_, last) => {
      const { site, children } = await entered(last, initial);
      expect(children).toMatchObject([{ key: 'r', value: 'new' }]);
      expect([site.troubles, await site.letters()]).toEqual([[], []]);
    });

    test('a guarded `always` skips a child entity, which is reported', async () => {
      const always = { guard: () => true, target: 'over' };
      const last = { invoke: { src: 'detached', input }, always };
      const { site, children } = await entered(last, initial);
      expect(children).toEqual([]);
      expect(site.troubles).toEqual([expect.stringContaining('that child entity is not created')]);
    });

    test.each(['attached', 'ask', 'promise', 'nested', 'mail'])(
      'the spawned actor %s is reported, and leaves no work',
      async (src) => {
        const { site, orders, children } = await entered({ ...final, entry: spawn(src) }, initial);
        expect(children).toEqual([]);
        expect(site.troubles).toEqual([
          expect.stringContaining(`'orders' starts '${src}' and stops it in the same transition`),
        ]);
        expect((await site.snapshot(orders, 'o')).steps).toBe(undefined);
      },
    );
  },
);

describe('in the transition to a final state', () => {
  test('a detached child gets the events that are sent to it', async () => {
    const entry = [spawn('detached'), sendTo('it', { type: 'sign' })];
    expect((await entered({ ...final, entry })).children).toMatchObject([{ value: 'signed' }]);
  });

  test('an invalid input of a detached child is reported', async () => {
    const { site } = await entered({ ...final, entry: spawn('detached', { input: { key: '' } }) });
    expect(site.troubles).toEqual([
      expect.stringMatching(/cannot create the child entity of 'detached'.*the key/),
    ]);
  });

  test.each([
    [
      'a step that a guard skips',
      { invoke: { src: 'mail' }, always: { guard: () => true, target: 'over' } },
    ],
    ['a callback', { ...final, entry: spawn('listener') }],
  ])('%s is not reported', async (_, last) => {
    expect((await entered(last)).site.troubles).toEqual([]);
  });
});
