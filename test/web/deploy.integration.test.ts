/**
 * A deploy does not rewrite the record of an idle entity, but a migration changes the state that
 * its watchers must get.
 */
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { liveKindOf, type Seen } from '../../src/durable/live.ts';
import { createSimulation } from '../../src/testing/index.ts';

const machine = setup({ types: { context: {} as { cents: number } } }).createMachine({
  context: { cents: 5 },
});
const first = defineKind({ name: 'tills', machine });
const second = (factor: number) =>
  defineKind({
    name: 'tills',
    machine,
    version: 2,
    migrate: { 1: { context: ({ cents }: { cents: number }) => ({ cents: cents * factor }) } },
  });

/** Deploys the kinds in order. A watcher joins after each. Returns what the last watcher sees. */
async function seenAfter(kinds: readonly (typeof first)[]): Promise<Seen | null | undefined> {
  const sim = createSimulation({ seed: 1, nodes: 1 + kinds.length });
  onTestFinished(() => sim.dispose());
  sim.start('n1');
  // Like a guest, the process of the watchers serves no entities.
  const tills = entities<typeof first>(sim.node('n1').cluster, { name: 'tills' });
  const ends: ((() => void) | undefined)[] = [];
  let told: Seen | null | undefined;
  for (const [index, kind] of kinds.entries()) {
    sim.start(`n${index + 2}`);
    const served = entities(sim.node(`n${index + 2}`).cluster, kind);
    await sim.advance(3_000);
    if (index === 0) await sim.settle(served.create('t', undefined));
    else await sim.settle(sim.node(`n${index + 1}`).cluster.stop());
    await sim.advance(3_000);
    ends[index] = liveKindOf(tills)?.watch('t', {
      next(seen) {
        if (index === kinds.length - 1) told = seen;
      },
      error: () => {},
    });
    await sim.advance(1_000);
  }
  for (const end of ends) end?.();
  return told;
}

test.each([
  ['a new version', [first, second(100)], 500],
  ['a new version with the same context', [first, second(1)], 5],
  ['a corrected migration', [first, second(10), second(100)], 500],
])(
  'after a deploy of %s, a new watcher gets the migrated state, although earlier watchers are still subscribed',
  async (_, kinds, cents) => {
    const seen = await seenAfter(kinds);
    expect([seen?.version, seen?.state.context]).toEqual([2, { cents }]);
  },
);

test('after a deploy of a corrected migration, a new watcher gets the current delays, although earlier watchers are still subscribed', async () => {
  const timed = (version: number, delays: Record<string, null> = {}) =>
    defineKind({
      name: 'tills',
      version,
      ...(version > 1 && { migrate: { 1: { delays } } }),
      machine: setup({ delays: { closing: 900_000 } }).createMachine({
        initial: 'open',
        states: { open: { after: { closing: 'closed' } }, closed: {} },
      }),
    }) as unknown as typeof first;
  const seen = await seenAfter([timed(1), timed(2, { closing: null }), timed(2)]);
  expect(seen?.delays.map(({ name }) => name)).toEqual(['closing']);
});
