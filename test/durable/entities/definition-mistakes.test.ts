/** Delays that are not numbers, and invokes that share an id. XState accepts both. */
import { expect, test } from 'vitest';
import { createMachine, log } from 'xstate';
import { check, defineKind, memoryStore } from '../../../src/durable/index.ts';
import { runEntity } from '../../../src/machine.ts';
import { after, kindOf, raised } from './definition-mistakes.fixtures.ts';
import { KindNode } from './kind-node.ts';

const invoke = { id: 'n', src: 'notify' };

const ending = (last: object) => ({
  initial: 'a',
  states: { a: {}, b: { type: 'final', ...last } },
});
const UNKNOWN = "uses the delay 'due', which is not in setup({ delays })";

test.each([
  ['a misspelt `after`', after, {}, `the state 'posts.planned' ${UNKNOWN}`],
  ['a misspelt delay of `raise`', raised, {}, UNKNOWN],
  ['a constant NaN', after, { due: Number.NaN }, "uses the delay 'due', which is NaN"],
  ['a child machine', { invoke: { src: createMachine(after) } }, {}, UNKNOWN],
  ['two regions', { type: 'parallel', states: { a: { invoke }, b: { invoke } } }, {}, "the id 'n'"],
  ['a state and its child', { invoke, initial: 'a', states: { a: { invoke } } }, {}, "the id 'n'"],
  ['one state', { invoke: [invoke, invoke] }, {}, "state 'posts' has two invokes with the id 'n'"],
  ['an invoke of a final state', ending({ invoke }), {}, "final state 'posts.b' has an invoke"],
])('defineKind throws for the mistake in %s', (_, config, delays, text) => {
  expect(() => kindOf(config, delays)).toThrow(text);
});

test.each([
  ['a negative delay', after, { due: -1 }],
  ['one id in two states in turn', { initial: 'a', states: { a: { invoke }, b: { invoke } } }, {}],
  ['an invoke of a nested final state', { initial: 'x', states: { x: ending({ invoke }) } }, {}],
  [
    'a detached runEntity of a final state',
    ending({ invoke: { src: runEntity('mails', { cancel: null }) } }),
    {},
  ],
])('defineKind accepts %s', (_, config, delays) => {
  expect(kindOf(config, delays).name).toBe('posts');
});

test('`check` only warns of a `log` with an async callback, which does no harm', async () => {
  const kind = kindOf({ on: { go: { actions: log(async () => {}) } } });
  expect(await check(kind, { store: memoryStore() })).toMatchObject({
    ok: true,
    warnings: [{ reason: 'async_function', name: 'posts', count: 0 }],
  });
});

test.each([
  [30, [expect.stringContaining("'posts' remembers an idempotency key for only 30 ms")]],
  [60_000, []],
])('a node warns of an onceForMs below a minute: %i', async (onceForMs, warnings) => {
  const kind = defineKind({ name: 'posts', machine: createMachine({}), onceForMs });
  expect((await KindNode.start([kind])).troubles).toEqual(warnings);
});
