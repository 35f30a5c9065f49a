/** Who is present, as the machine learns it through `present` and `trackPresence`. */
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { trackPresence } from '../../src/machine.ts';
import { openClub } from './club.ts';

test('if a room’s node freezes during the grace period before `viewer.left`, the period is extended once', async () => {
  const { tell, sim, doorAfter } = await openClub('rooms');
  for (const callers of [['ann'], []]) await tell({ type: 'presence', from: 'x', callers });
  sim.freeze('n1');
  await sim.advance(8_000);
  sim.thaw('n1');
  expect([await doorAfter(14_000), await doorAfter(2_000)]).toEqual(['ann in', 'ann in, ann out']);
});

describe('`expose` refuses an invalid setup of presence or of a room', () => {
  const presence = { actions: trackPresence() };
  const tracking = { context: { online: [] }, on: { presence } };

  test.each<[string, object, object]>([
    ['at the root', { on: { presence: {} } }, {}],
    ['without a guard', { on: { presence: { ...presence, guard: () => true } } }, {}],
    ['`online: []`', { context: {} }, {}],
    ['"(machine).a" would take', { initial: 'a', states: { a: { on: { '*': {} } } } }, {}],
    ['"presence" cannot be exposed', {}, { events: { presence: null } }],
    [
      '"viewer.left" cannot be exposed',
      {},
      { events: { 'viewer.left': null }, present: undefined },
    ],
    ['a room has no `progress`', {}, { progress: {} }],
    ['no event creates a room', {}, { create: () => true }],
  ])('with an error that contains: %s', async (words, config, rules) => {
    const machine = createMachine({ ...tracking, ...config } as object);
    await expect(openClub('rooms', { kind: () => ({ machine }), rules })).rejects.toThrow(words);
  });
});
