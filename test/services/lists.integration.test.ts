import { describe, expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { cluster, names } from '../api/guests.fixtures.ts';
import { A, B } from '../api/virtual-nodes.ts';
import { simulated } from './simulated.ts';

const row = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`field${at}`, at]));
const ROWS = new Array(5_000).fill(row);
const circular: unknown[] = [...ROWS];
circular.push(circular);
const echo = (input: unknown) => input;

describe('5,000 rows of 20 fields', () => {
  test.each([1, 2])('travel to a method on node %i and back', async (number) => {
    const { on, outcome, users } = await simulated(2);
    await outcome(on(number).serve('users', { echo }));
    expect(await outcome(users.ask('echo', ROWS))).toEqual(ROWS);
  });

  test('can be the input of an entity, an event with `once`, and a snapshot', async () => {
    const { sim } = await simulated(1);
    const machine = createMachine({
      context: ({ input }) => ({ rows: input as unknown[], count: 0 }),
      on: {
        add: {
          actions: assign({ count: ({ context, event }) => context.count + event.rows.length }),
        },
      },
    });
    const tables = entities(sim.node('n1').cluster, defineKind({ name: 'tables', machine }));
    const table = await sim.settle(tables.create('t', ROWS));
    const add = () => sim.settle(table.ask({ type: 'add', rows: ROWS }, { once: 'import' }));
    await add();
    await add();
    expect((await sim.settle(table.snapshot()))?.context).toEqual({ rows: ROWS, count: 5_000 });
  });

  test('are listed as the context of an entity that fills over half a message', async () => {
    const { sim } = await simulated(1);
    const machine = createMachine({ context: { rows: ROWS } });
    const tables = entities(sim.node('n1').cluster, defineKind({ name: 'tables', machine }));
    await sim.settle(tables.create('t'));
    const items = await sim.settle(tables.list());
    expect(items.map(({ context }) => context?.rows.length)).toEqual([5_000]);
  });

  test.each(['before', 'after'])(
    'can be the first call of a guest to a node that has joined %s the guest',
    async (order) => {
      const { add, settled, visit, world } = await cluster([A]);
      const early = order === 'after' ? await visit() : null;
      const node = await add(B, 'b');
      await settled(node.actors.serve('users', { echo }));
      const guest = early ?? (await visit());
      await world.advance(100);
      const call = () => settled(guest.actors.service('users').ask('echo', ROWS));
      expect(names(guest)).toEqual(['a']);
      expect(await call()).toHaveLength(5_000);
      // The guest closes the link that it does not use.
      await world.advance(130_000);
      expect(names(guest)).toEqual(['a']);
      expect(await call()).toHaveLength(5_000);
    },
  );

  test('are refused by a topic, with an error that speaks of rows and pages', async () => {
    const { sim } = await simulated(1);
    expect(() => sim.node('n1').cluster.topic('news').publish(ROWS)).toThrow(
      'holds more than 65000 values (about 1,500 rows of 20 fields), so send it in pages',
    );
  });
});

test.each([
  ['too many bytes', new Array(50_000).fill(row), 'is larger than `limits.maxMessageBytes`'],
  [
    'too many tiny arrays',
    new Array(100_000).fill([]),
    'than its size allows (65000, plus one for each 8 bytes), so send it in pages',
  ],
  [
    'too many errors',
    new Array(22_001).fill(new Error('')),
    'more than 22000 errors or references',
  ],
  ['a large cycle', circular, '[5000] is a circular reference'],
  ['a function after many rows', [...ROWS, echo], '[5000] is a function'],
])('an input or a reply with %s is refused with the reason', async (_, list, reason) => {
  const { on, outcome, users } = await simulated(2);
  await outcome(on(2).serve('users', { echo, list: () => list }));
  const message = expect.stringContaining(reason);
  expect(await outcome(users.ask('echo', list))).toMatchObject({
    code: 'NOT_SERIALIZABLE',
    message,
  });
  expect(await outcome(users.ask('list'))).toMatchObject({
    reason: 'not_serializable',
    cause: { message },
  });
  expect(await outcome(users.ask('echo', 'still linked'))).toBe('still linked');
});
