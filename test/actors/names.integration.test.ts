import { describe, expect, test } from 'vitest';
import { spawnOn, startEnd } from './actor-pair.ts';
import { echo, heard, join, namesOf } from './names.fixtures.ts';

describe('a cluster-wide actor name', () => {
  test('is known to a joining node after its first round trip, even if there are 1,000 names', async () => {
    const first = await startEnd('first');
    const ref = await spawnOn(first, first, echo);
    const names = Array.from({ length: 1_000 }, (_, i) => `name ${String(i).padStart(4, '0')}`);
    await Promise.all(names.map((name) => namesOf(first).register(name, ref)));
    const late = await join('late', first);
    await heard(late, first);
    expect([...namesOf(late).names().keys()]).toEqual(names);
  });
});
