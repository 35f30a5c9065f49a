import { expect, test } from 'vitest';
import { sequence } from '../../../src/machine.ts';
import { halted, type Refund } from './repeated-creations.fixtures.ts';

test.for([1, 256, 257, 600])(
  '`resolve` of a halted job drops %i waiting creations with the same input, and reports them',
  async (count) => {
    const { site, calls, add, resolve } = await halted();
    await add('a', count);
    expect(await site.run(resolve())).toBeUndefined();
    expect(calls).toEqual(['a']);
    expect(await site.letters()).toEqual([]);
    const reported = site.troubles.map((text) => Number(/(\d+) waiting creation/.exec(text)?.[1]));
    expect(reported).toEqual({ 1: [1], 256: [256], 257: [255, 2], 600: [510, 90] }[count]);
    await add('a');
    expect(calls).toEqual(['a', 'a']);
  },
);

test.for([
  [256, 'replaceFinished', 1],
  [300, 'replaceFinished', 1],
  [300, 'keep', 1],
] as const)(
  "after a halted job is forgotten, %i waiting creations with `ifExists: '%s'` start %i runs",
  async ([length, ifExists, runs]) => {
    const { site, calls, refunds } = await halted();
    const add = () => refunds().create('r', { order: 'b' }, { wait: false, ifExists });
    await site.run(Promise.all(Array.from({ length }, add)));
    await site.run(refunds().forget('r'));
    expect(calls.slice(1)).toHaveLength(runs);
  },
);

test.for([false, true])(
  'a `retry` that completes a halted job drops its 300 waiting creations (first call failed: %s)',
  async (isLost) => {
    let json = '{';
    const build = (refund: Refund) =>
      sequence<{ order: string }>()
        .step('refund', refund, { retries: 0 })
        .done(() => JSON.parse(json));
    const { site, calls, add, refunds } = await halted(build, isLost);
    await add('a', 300);
    json = '{}';
    expect(await site.run(refunds().retry('r', {}))).toBe(true);
    expect(calls).toHaveLength(isLost ? 2 : 1);
  },
);

test('a crash during `resolve` leaves the job either resolved without its waiting creations, or still halted with at least one', async () => {
  const outcomes = new Set<string>();
  for (let afterMs = 0; afterMs < 12; afterMs += 1) {
    const { site, kind, calls, add, refunds, resolve } = await halted();
    await add('a', 300);
    resolve().catch(() => {});
    await site.sim.advance(afterMs);
    await site.crash();
    const { status } = await site.snapshot(kind, 'r');
    await site.run(refunds().forget('r'));
    outcomes.add(`${status}: ${calls.length > 1 ? 'runs again' : 'one call'}`);
  }
  expect([...outcomes]).toEqual(['active: runs again', 'done: one call']);
});
