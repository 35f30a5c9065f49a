/** Delays that are not numbers, and invokes that share an id. XState accepts both. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { check, defineKind, memoryStore } from '../../../src/durable/index.ts';
import { after, kindOf, raised } from './definition-mistakes.fixtures.ts';
import { KindNode } from './kind-node.ts';

const invoke = { id: 'n', src: 'notify' };

test.each([
  ['a misspelt `after`', after, {}, ['invalid_delay due']],
  ['a misspelt delay of `raise`', raised, {}, ['invalid_delay due']],
  ['a constant NaN', after, { due: Number.NaN }, ['invalid_delay due']],
  ['a child machine', { invoke: { src: createMachine(after) } }, {}, ['invalid_delay due']],
  ['a negative delay', after, { due: -1 }, []],
  [
    'two regions',
    { type: 'parallel', states: { a: { invoke }, b: { invoke } } },
    {},
    ['duplicate_id n'],
  ],
  [
    'a state and its child',
    { invoke, initial: 'a', states: { a: { invoke } } },
    {},
    ['duplicate_id n'],
  ],
  ['one state', { invoke: [invoke, invoke] }, {}, ['duplicate_id n']],
  ['two states in turn', { initial: 'a', states: { a: { invoke }, b: { invoke } } }, {}, []],
])(
  '`check` and a starting node report the same definition mistakes, if any, for %s',
  async (_, config, delays, expected) => {
    const kind = kindOf(config, delays);
    const { ok, findings } = await check(kind, { store: memoryStore() });
    expect(findings.map(({ reason, name }) => `${reason} ${name}`)).toEqual(expected);
    expect(ok).toBe(expected.length === 0);
    const { troubles } = await KindNode.start([kind]);
    expect(troubles).toEqual(findings.map(({ text }) => expect.stringContaining(text)));
  },
);

test.each([
  [30, [expect.stringContaining("'posts' remembers an idempotency key for only 30 ms")]],
  [60_000, []],
])('a node warns of an onceForMs below a minute: %i', async (onceForMs, warnings) => {
  const kind = defineKind({ name: 'posts', machine: createMachine({}), onceForMs });
  expect((await KindNode.start([kind])).troubles).toEqual(warnings);
});
