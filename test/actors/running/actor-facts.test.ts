/** Tests what happens to an ask when the machine has no transition for its event. */
import { expect, test } from 'vitest';
import { createActor, createMachine, fromTransition, sendTo } from 'xstate';
import { readFailure, writeFailure } from '../../../src/actors/association/message-writing.ts';
import type { ReplyTo } from '../../../src/actors/association/reply-to.ts';
import type { Ref } from '../../../src/index.ts';
import { spawnOn, startEnd } from '../actor-pair.ts';
import { PLACES } from '../actor-places.ts';

type Answerable = { readonly type: string; readonly replyTo: ReplyTo };

/** Keeps the pending asks, and answers them all on the event `tell`. */
function keeper() {
  const kept: ReplyTo[] = [];
  const keep = ({ event }: { event: Answerable }) => void kept.push(event.replyTo);
  const tell = () => {
    for (const replyTo of kept.splice(0)) replyTo.send('late');
  };
  return { keep, tell };
}

const child = () => {
  const { keep, tell } = keeper();
  return createMachine({
    types: { events: {} as Answerable },
    on: { passed: { actions: keep }, tell: { actions: tell } },
  });
};

function parent() {
  const { keep, tell } = keeper();
  return createMachine({
    types: { events: {} as Answerable },
    invoke: { src: child(), id: 'child' },
    initial: 'idle',
    states: {
      idle: {
        on: {
          kept: { actions: keep },
          guarded: { guard: () => false, actions: keep },
        },
      },
      other: { on: { elsewhere: { actions: keep } } },
    },
    on: {
      passed: { actions: sendTo('child', ({ event }) => event) },
      tell: { actions: [tell, sendTo('child', { type: 'tell' })] },
    },
  });
}

test.each(PLACES)(
  'an ask to a machine %s fails immediately with `no_transition` if the current state does not handle the event',
  async (_, start) => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, parent());
    const reasons = { unknown: '', guarded: ', since a guard refuses it', elsewhere: '' };
    for (const [type, why] of Object.entries(reasons)) {
      await expect(ref.ask({ type }, { timeoutMs: 100_000 })).rejects.toMatchObject({
        ...{ reason: 'no_transition', delivered: 'no', retryable: true },
        cause: { message: `the machine has no transition for "${type}" in its state "idle"${why}` },
      });
    }
  },
);

test.each(PLACES)(
  'an ask to a machine %s fails immediately with `no_transition` if the state has a forbidden transition for the event',
  async (_, start) => {
    const { here, there } = await start();
    const { keep } = keeper();
    const machine = createMachine({
      types: { events: {} as Answerable },
      initial: 'locked',
      states: { locked: { on: { read: undefined, write: {} } } },
      on: { read: { actions: keep }, write: { actions: keep } },
    });
    const ref = await spawnOn(here, there, machine);
    for (const type of ['read', 'write']) {
      await expect(ref.ask({ type })).rejects.toMatchObject({
        ...{ reason: 'no_transition', delivered: 'no' },
        cause: { message: `the machine ignores "${type}" in its state "locked"` },
      });
    }
  },
);

test.each(PLACES)(
  'an ask to an actor %s stays pending if the actor stores or forwards its `replyTo`, and can be answered later',
  async (_, start) => {
    const { here, there } = await start();
    const ref = await spawnOn(here, there, parent());
    const asked = ['kept', 'passed'].map((type) => ref.ask({ type }));
    ref.send({ type: 'tell' });
    expect(await Promise.all(asked)).toEqual(['late', 'late']);
    const { keep, tell } = keeper();
    const logic = fromTransition((state: null, event: Answerable) => {
      if (event.type === 'tell') tell();
      else keep({ event });
      return state;
    }, null);
    const reducer = await spawnOn(here, there, logic);
    const kept = reducer.ask({ type: 'anything' });
    reducer.send({ type: 'tell' });
    expect(await kept).toBe('late');
    const always = keeper();
    const eager = createMachine({
      types: { events: {} as Answerable },
      always: { guard: ({ event }) => event.type === 'any', actions: always.keep },
      on: { tell: { actions: always.tell } },
    });
    const eventless = await spawnOn(here, there, eager);
    const seen = eventless.ask({ type: 'any' });
    eventless.send({ type: 'tell' });
    expect(await seen).toBe('late');
  },
);

test('an ask to an exposed machine that has not started yet is answered after the start', async () => {
  const here = await startEnd('here');
  const machine = createMachine({
    types: { events: {} as Answerable },
    initial: 'closed',
    states: {
      closed: { on: { open: 'open' } },
      open: { on: { read: { actions: ({ event }) => event.replyTo.send('read') } } },
    },
  });
  const actor = createActor(machine);
  const ref: Ref = here.actors.expose(actor);
  ref.send({ type: 'open' });
  const asked = ref.ask({ type: 'read' });
  await expect.poll(() => here.actors.node.loopback.incomingAsks.open.size).toBe(1);
  actor.start();
  expect(await asked).toBe('read');
});

test('the failure of an ask is sent as its reason, whether it was delivered, and any error', () => {
  const error = new TypeError('no transition');
  const wire = ['no_transition', 'no', error];
  expect(writeFailure('no_transition', 'no', error)).toEqual(wire);
  expect(readFailure(wire)).toEqual(wire);
  expect(readFailure(writeFailure('failed', 'yes'))).toEqual(['failed', 'yes', undefined]);
});
