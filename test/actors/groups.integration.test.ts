import { expect, test } from 'vitest';
import { failure, groupOf, idsOf, startWorkers } from './groups.fixtures.ts';

test('an actor that leaves or ends is removed from the group', async () => {
  const { here, there, a, b, c } = await startWorkers();
  expect(await groupOf(there).leave(a)).toBe(true);
  expect(await groupOf(there).leave(a)).toBe(false);
  expect(idsOf(groupOf(there).members)).toEqual([b.id, c.id]);
  expect(idsOf(groupOf(here).members)).toEqual([b.id, c.id]);
  await c.stop();
  expect(idsOf(groupOf(here).members)).toEqual([b.id]);
  expect(await failure(groupOf(here).join(c))).toMatchObject({ reason: 'no_actor' });
});
