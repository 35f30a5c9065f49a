import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { EntityNodes } from './entity-nodes.ts';
import './one-order.fixtures.ts';

test('an unreadable entity is marked and reported once, and resumes by itself with a migration', async () => {
  let rang = 0;
  const machine = createMachine({ on: { hold: {} }, after: { 5000: { actions: () => rang++ } } });
  const site = await EntityNodes.start(({ lives }) => {
    const migrate = lives > 3 ? { 1: (old: { value: unknown; context: unknown }) => old } : {};
    return [
      {
        name: 'seats',
        machine,
        version: Math.min(lives, 2),
        migrate,
        idleMs: 100,
        ifIncompatible: 'serve',
      },
    ];
  });
  await site.outcome(site.get('seats', 's').ask({ type: 'hold' }));
  await site.crash('n1', 200_000);
  await site.crash('n1', 200_000);
  expect(site.told).toEqual([
    expect.stringMatching(/^entity.troubled seats: .*serves the kind anyway$/),
    expect.stringMatching(/^entity.halted seats\/s: UnreadableRecordError/),
  ]);
  await site.crash();
  expect(rang).toBe(1);
  expect(await site.outcome(site.get('seats', 's').snapshot())).not.toHaveProperty('halted');
});
