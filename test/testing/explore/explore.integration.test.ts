import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { ExploreError, explore, type Scenario } from '../../../src/testing/index.ts';
import { order } from './scenarios.ts';

const NONE = { faults: 0 };

test('a violation has a trace, and a token that reproduces it', async () => {
  const error = await order('cancels after any error').catch((reason) => reason);
  expect(error).toBeInstanceOf(ExploreError);
  expect(error.trace).toEqual([
    '    orders/o: created -> open',
    '  Ann pays',
    '    orders/o: pay -> charging',
    '! charge is called with the key orders/o#1: it takes effect, but no attempt gets a response',
    '  1 s later',
    '    orders/o: onError of charge -> cancelled',
  ]);
  const { replay, message } = error;
  await expect(order('cancels after any error', { replay })).rejects.toMatchObject({ message });
  await expect(order('', { replay })).resolves.toMatchObject({ runs: 1 });
});

test('the search of a machine whose delays never end fails as `incomplete` unless `forMs` bounds it', async () => {
  const states = { tick: { after: { 1000: 'tock' } }, tock: { after: { 1000: 'tick' } } };
  const clocks = defineKind({
    name: 'clocks',
    machine: createMachine({ initial: 'tick', states }),
  });
  const scenario: Scenario<typeof clocks> = {
    kinds: [clocks],
    start: ({ of }) => of(clocks).create('c'),
  };
  await expect(explore(scenario, NONE)).rejects.toMatchObject({ reason: 'incomplete' });
  const atEnd = { 'ends early': () => false };
  await expect(explore({ ...scenario, forMs: 5_500, atEnd }, NONE)).rejects.toMatchObject({
    message: expect.stringMatching(/^(?:[^>]*-> t.ck){6}\n\nAt the end/),
  });
});

test('the invariants see the writes of both entities even if a simulated crash falls between two concurrent writes', async () => {
  const states = { waiting: { after: { 600000: 'done' } }, done: {} };
  const kind = defineKind({ name: 'k', machine: createMachine({ initial: 'waiting', states }) });
  const keys = ['a', 'b'];
  const search = explore({
    kinds: [kind],
    start: ({ of }) => Promise.all(keys.map((key) => of(kind).create(key))),
    atEnd: { done: ({ state }) => keys.every((key) => state(kind, key)?.value === 'done') },
  });
  expect(await search).toMatchObject({ unreached: [] });
});
