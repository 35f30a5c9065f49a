import { expect, test } from 'vitest';
import { kindWith } from './indexed-orders.ts';
import { by, filled, keys, sorted } from './sorted.fixtures.ts';

test('a sort that is new, or whose `within` has changed, fails as outdated until `migrateAll` has run', async () => {
  const shop = await filled(kindWith(['customer'], { sort: { own: { by } } }));
  await shop.deploy(sorted);
  for (const sort of ['total', 'own']) {
    expect(await shop.outcome(shop.orders().list({ sort, where: { customer: 1 } }))).toMatchObject({
      reason: 'outdated',
      message: expect.stringContaining(`the entity "a" was written without the sort "${sort}"`),
    });
  }
  expect(await shop.migrate(sorted)).toMatchObject({ outdated: 5, migrated: 5 });
  expect(await shop.check(sorted)).toMatchObject({ outdated: 0, warnings: [] });
  expect(await keys(shop, { sort: 'own', where: { customer: 1 } })).toBe('c d a');
});
