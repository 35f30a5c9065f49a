/** `entity` and `askEntity` between entities of simulated nodes. */

import * as v from 'valibot';
import { expect, test } from 'vitest';
import {
  type AnyActorLogic,
  type AnyActorRef,
  assign,
  createMachine,
  fromPromise,
  type MachineContext,
  sendTo,
  setup,
} from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { askEntity, entity, reply } from '../../../src/machine.ts';
import { EntityNodes, fail, keepError, keepOutput } from './entity-nodes.ts';

/** These tests name any kind and key, whatever other files add to `Kinds`. */
const ask = askEntity as (kind: string, type: string, options?: unknown) => AnyActorLogic;
const at = entity as (kind: string, key: unknown) => AnyActorRef;

const note = assign({ seen: ({ context, event }) => `${context.seen} ${event.n}`.trim() });

const desk = createMachine({
  context: { seen: '' } as MachineContext,
  initial: 'open',
  states: {
    open: {
      on: {
        note: { actions: note },
        count: { actions: [note, reply(({ context }) => context.seen)] },
        later: { actions: assign({ asker: ({ event }) => event.replyTo }) },
        answer: { actions: sendTo(({ context }) => context.asker, { type: 'at last' }) },
        pass: {
          actions: sendTo(at('desks', 'other'), ({ event }) => ({
            type: 'unknown',
            replyTo: Reflect.get(event, 'replyTo'),
          })),
        },
        bad: { actions: assign(fail) },
        odd: { actions: reply(() => () => {}) },
        close: 'closed',
      },
    },
    closed: { type: 'final' },
  },
});

function clerkOf(question: AnyActorLogic, handlesErrors = true) {
  return setup({ actors: { question } }).createMachine({
    context: { result: undefined },
    initial: 'idle',
    states: {
      idle: { on: { go: 'asking' } },
      asking: {
        invoke: {
          id: 'q',
          src: 'question',
          input: ({ event }) => ({ key: 'd', payload: { n: 1 }, ...event.input }),
          onDone: { target: 'idle', actions: keepOutput },
          ...(handlesErrors && { onError: { target: 'idle', actions: keepError } }),
        },
        on: { cancel: 'idle' },
      },
    },
  } as Parameters<typeof createMachine>[0] as never);
}

async function startClerk(clerk: (lives: number) => AnyActorLogic, nodes = 1) {
  const site = await EntityNodes.start(
    ({ lives }) => [
      { name: 'desks', machine: desk },
      { name: 'clerks', machine: clerk(lives) },
    ],
    nodes,
  );
  const tell = async (to: string, type: string, fields = {}) => {
    const [kind = '', key = ''] = to.split('/');
    await site.sim.settle(site.get(kind, key).ask({ type, ...fields }));
    await site.sim.advance(1_000);
  };
  const result = async () => Reflect.get((await site.context('clerks', 'c')) ?? {}, 'result');
  const state = () => site.sim.settle(site.get('clerks', 'c').snapshot());
  return { site, tell, result, state };
}

test('`askEntity` requests and `sendTo` messages arrive in the order of sending, also from the initial state', {
  tags: 'slow',
}, async () => {
  const noting = (n: string) => sendTo(at('desks', 'd'), { type: 'note', n });
  const invoke = (n: string) => ({ src: 'count', input: { key: 'd', payload: { n } } }) as const;
  const clerk = setup({ actors: { count: ask('desks', 'count') } }).createMachine({
    initial: 'first',
    states: {
      first: { entry: noting('a'), invoke: invoke('b'), on: { go: 'second' } },
      second: { entry: noting('c'), invoke: invoke('d'), after: { 0: 'third' } },
      third: { entry: noting('e') },
    },
  });
  const { site, tell } = await startClerk(() => clerk, 3);
  await tell('clerks/c', 'go');
  expect(await site.context('desks', 'd')).toMatchObject({ seen: 'a b c d e' });
  expect([site.told, site.letters]).toEqual([[], []]);
});

test.each([0, 1, 2, 4, 8, 16])(
  'an `askEntity` request runs once when all nodes die %i ms after it was made',
  { tags: 'slow' },
  async (ms) => {
    const { site, result } = await startClerk(() => clerkOf(ask('desks', 'count')), 2);
    await site.sim.settle(site.get('clerks', 'c').ask({ type: 'go' }));
    await site.sim.advance(ms);
    site.sim.kill(['n1', 'n2']);
    site.sim.start();
    await site.sim.advance(15_000);
    expect([await result(), await site.context('desks', 'd')]).toMatchObject(['1', { seen: '1' }]);
  },
);

test('a pending request is shown, and a reply after a week wakes the caller', async () => {
  const { site, tell, result, state } = await startClerk(() => clerkOf(ask('desks', 'later')));
  await tell('clerks/c', 'go');
  expect(await state()).toMatchObject({
    questions: [{ id: 'q', name: 'question', entity: 'desks/d' }],
  });
  await site.sim.skip(7 * 86_400_000);
  await site.crash();
  await tell('desks/d', 'answer');
  expect(await result()).toEqual({ type: 'at last' });
});

test('a reply from an earlier visit to the state does not end the current visit', async () => {
  const { tell, state } = await startClerk(() => clerkOf(ask('desks', 'later')));
  await tell('clerks/c', 'go');
  await tell('clerks/c', 'cancel');
  await tell('clerks/c', 'go', { input: { key: 'other' } });
  await tell('desks/d', 'answer');
  expect(await state()).toMatchObject({ value: 'asking' });
});

test.each([
  ['unknown', 'no_transition', 'no'],
  ['bad', 'threw', 'no'],
  ['odd', 'not_storable', 'yes'],
  ['pass', 'no_transition', 'yes'],
])('onError gets the failure of the event %s: %s', async (type, reason, delivered) => {
  const { tell, result } = await startClerk(() => clerkOf(ask('desks', type)));
  await tell('clerks/c', 'go');
  expect(await result()).toMatchObject({
    name: 'EntityError',
    entity: 'desks/d',
    reason,
    delivered,
  });
});

test('onError gets an error if the receiver is forgotten before it replies, or has already finished', async () => {
  const { site, tell, result } = await startClerk(() => clerkOf(ask('desks', 'later')));
  await tell('clerks/c', 'go');
  await site.sim.settle(site.of('desks').forget('d'));
  await tell('desks/d', 'close');
  expect(await result()).toMatchObject({ reason: 'forgotten', delivered: 'yes' });
  await tell('clerks/c', 'go');
  expect(await result()).toMatchObject({ reason: 'finished', delivered: 'no' });
});

test.each([
  [{ key: 17 }, 'the key must be a string'],
  [{ key: 'a\0' }, 'the key must be a string'],
  [{ payload: 'one' }, 'the payload must be an object'],
])('onError gets an error for the input %j', async (input, text) => {
  const { tell, result } = await startClerk(() => clerkOf(ask('desks', 'count')));
  await tell('clerks/c', 'go', { input });
  expect(await result()).toMatchObject({ message: expect.stringContaining(text) });
});

test('without onError, a failed request halts the caller; after a deploy adds onError, `retry` passes the same error to it', async () => {
  const { site, tell, result, state } = await startClerk((lives) =>
    clerkOf(ask('desks', 'bad'), lives > 1),
  );
  await tell('clerks/c', 'go');
  expect(await state()).toMatchObject({ halted: expect.stringContaining('desks/d') });
  await site.crash();
  await site.sim.settle(site.of('clerks').retry('c'));
  await site.sim.advance(2_000);
  expect(await result()).toMatchObject({ reason: 'threw' });
  expect(site.letters).toEqual(['desks/d bad threw']);
});

test('a reply whose transition kills the process halts the caller', { tags: 'slow' }, async () => {
  let isDying = false;
  const dies = () => {
    isDying = true;
    site.sim.store.cut();
    return true;
  };
  const clerk = setup({ actors: { count: ask('desks', 'count') } }).createMachine({
    invoke: { src: 'count', input: { key: 'd' }, onDone: { guard: dies } },
  });
  const { site } = await startClerk(() => clerk);
  site.begin('clerks', 'c');
  for (let left = 10; left > 0; left -= 1) {
    await site.sim.until(() => isDying, { withinMs: 5_000 }).catch(() => {});
    if (!isDying) break;
    isDying = false;
    site.sim.kill('n1', { power: false });
    site.sim.store.heal();
    site.sim.start('n1');
  }
  expect(site.told.at(-1)).toMatch(/^entity.halted clerks\/c: PoisonError/);
});

test('a running promise that a deploy has replaced with askEntity sends its request', async () => {
  const { site, tell, result } = await startClerk((lives) =>
    clerkOf(lives > 1 ? ask('desks', 'count') : fromPromise(() => new Promise(() => {}))),
  );
  await tell('clerks/c', 'go');
  await site.crash();
  await site.crash();
  expect([await result(), await site.context('desks', 'd')]).toMatchObject(['1', { seen: '1' }]);
});

test('addresses can be kept in contexts and events, and an unstorable key is refused', {
  tags: 'slow',
}, async () => {
  const clerk = createMachine({
    context: { to: at('desks', 'first') },
    on: {
      move: { actions: assign({ to: ({ event }) => event.to }) },
      go: { actions: sendTo(({ context }) => context.to, { type: 'note', n: 1 }) },
    },
  });
  const { site, tell } = await startClerk(() => clerk, 2);
  await tell('clerks/c', 'go');
  await tell('clerks/c', 'move', { to: at('desks', 'second') });
  await site.crash('n1', 8_000);
  await site.crash('n2', 8_000);
  await tell('clerks/c', 'go');
  const seen = [await site.context('desks', 'first'), await site.context('desks', 'second')];
  expect(seen).toMatchObject([{ seen: '1' }, { seen: '1' }]);
  await tell('clerks/c', 'move', { to: at('desks', 'x'.repeat(2_000)) });
  await expect(tell('clerks/c', 'go')).rejects.toMatchObject({ reason: 'not_storable' });
});

test('onError gets `not_found`, `invalid` and `finished` from a receiver whose kind was made by `defineKind`', async () => {
  const { site, tell, result } = await startClerk(() => clerkOf(ask('offices', 'count')));
  const schema = v.looseObject({ type: v.string(), n: v.optional(v.number()) });
  const kind = defineKind({ name: 'offices', machine: desk, schema });
  const offices = entities(site.sim.node('n1').cluster, kind);
  const reasonFor = async (n: unknown) => {
    await tell('clerks/c', 'go', { input: { payload: { n } } });
    await site.sim.advance(2_000);
    return (await result()).reason ?? (await result());
  };
  expect(await reasonFor(1)).toBe('not_found');
  await site.sim.settle(offices.create('d'));
  expect([await reasonFor('one'), await reasonFor(2)]).toEqual(['invalid', '2']);
  await tell('offices/d', 'close');
  expect(await reasonFor(3)).toBe('finished');
});

test('`timeoutMs` fails a request at its stored deadline, across a crash and sleep', async () => {
  const clerk = clerkOf(ask('desks', 'later', { timeoutMs: 600_000 }));
  const { site, tell, result, state } = await startClerk(() => clerk);
  await tell('clerks/c', 'go');
  await site.crash('n1', 10_000);
  await site.sim.skip(585_000);
  expect(await state()).toMatchObject({ value: 'asking' });
  await site.sim.advance(5_000);
  expect(await result()).toMatchObject({
    ...{ code: 'ENTITY_FAILED', reason: 'timeout', entity: 'desks/d' },
    ...{ delivered: 'maybe', retryable: false },
  });
  await tell('desks/d', 'answer');
  expect(await result()).toMatchObject({ reason: 'timeout' });
  expect([site.letters, site.told]).toEqual([[], []]);
});

test('a timeout without `onError` halts the caller, and says that the event may still run', async () => {
  const clerk = clerkOf(ask('desks', 'later', { timeoutMs: 100 }), false);
  const { tell, state } = await startClerk(() => clerk);
  await tell('clerks/c', 'go');
  expect(await state()).toMatchObject({
    halted: expect.stringContaining('within 100 ms, and may still run the event'),
  });
});

test('the deadline of an answered or abandoned request does not end the next one', async () => {
  const clerk = clerkOf(ask('desks', 'later', { timeoutMs: 6_500 }));
  const { site, tell, result, state } = await startClerk(() => clerk);
  await tell('clerks/c', 'go');
  await tell('desks/d', 'answer');
  for (const type of ['go', 'cancel', 'go']) await tell('clerks/c', type);
  await site.sim.advance(5_000);
  expect(await state()).toMatchObject({ value: 'asking' });
  expect(await result()).toEqual({ type: 'at last' });
});

test.each([
  [{ timeoutMs: 0 }, 'a positive number'],
  [{ timeoutMs: '5' }, 'a positive number'],
  [{ timeout: 5 }, 'timeoutMs'],
  [5_000, 'must be an object'],
])('askEntity refuses the options %o', (options, message) => {
  expect(() => ask('desks', 'later', options)).toThrow(message);
});
