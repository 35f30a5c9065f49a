/** `entity` and `askEntity` between entities of simulated nodes. */

import * as v from 'valibot';
import { expect, test } from 'vitest';
import { fromPromise } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { ask, clerkOf, desk, startClerk } from './ask-entity.fixtures.ts';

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

test('a running promise that a deploy has replaced with askEntity sends its request', async () => {
  const { site, tell, result } = await startClerk((lives) =>
    clerkOf(lives > 1 ? ask('desks', 'count') : fromPromise(() => new Promise(() => {}))),
  );
  await tell('clerks/c', 'go');
  await site.crash();
  await site.crash();
  expect([await result(), await site.context('desks', 'd')]).toMatchObject(['1', { seen: '1' }]);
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
