/** `explore` on a kind whose deferred events wait in the store. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { explore } from '../../../src/testing/index.ts';

test('`explore` runs all deferred events even if they overflow into the inbox, by falling back to the full simulation', async () => {
  const count = assign({ count: ({ context }) => context.count + 1 });
  const machine = createMachine({
    context: { count: 0 },
    initial: 'shut',
    states: {
      shut: { meta: { defer: ['note'] }, on: { open: 'open' } },
      open: { on: { note: { actions: count as never } } },
    },
  });
  const kind = defineKind({ name: 'k', machine, maxDeferred: 200 });
  const expecting = (expected: number) =>
    explore(
      {
        kinds: [kind],
        start: async ({ of, will }) => {
          const entity = await of(kind).create('a');
          for (let n = 0; n < 102; n += 1) await entity.post({ type: 'note' });
          will('open', () => of(kind).get('a').post({ type: 'open' }));
        },
        atEnd: { counted: ({ state }) => state(kind, 'a')?.context.count === expected },
      },
      { faults: 0 },
    );
  expect((await expecting(102)).fallback).toBe('deferred events overflow into the inbox');
  await expect(expecting(100)).rejects.toMatchObject({ reason: 'violation' });
});
