/**
 * A fixture of many orders, and searches of them that either have one selective condition or fill
 * their page quickly.
 */
import { expect } from 'vitest';
import { search } from '../../../src/durable/query/search-plan.ts';
import type { Conditions, Searches } from '../../../src/durable/store/search.ts';
import { systemClock } from '../../../src/system/clock.ts';

export const ORDERS = 40_000;

/** The last 20 are open, the 20 before have halted, and a customer has 20 orders. */
export const fill = (cluster: string, json: string) => `
with recursive numbers (n) as (select 1 union all select n + 1 from numbers where n < ${ORDERS})
insert into chartmesh_entity
  (cluster, kind, key, shard, state, since, halted, version, tag, body, status, fields)
select '${cluster}', 'orders', 'o' || (100000 + n), 3,
  case when n > ${ORDERS - 20} then 'open' else 'closed' end, ${ORDERS} - n,
  case when n between ${ORDERS - 39} and ${ORDERS - 20} then 'a bug' end, 1, n, 'x', 'active',
  cast('{"*":"customer,shop","customer":"' || (n % ${ORDERS / 20}) || '","shop":"1"}' as ${json})
from numbers;
insert into chartmesh_field
  select cluster, kind, 'shop', '1', key from chartmesh_entity where cluster = '${cluster}'
  union all
  select cluster, kind, 'customer', fields ->> 'customer', key from chartmesh_entity
  where cluster = '${cluster}'`;

const FEW = { field: 'customer', value: '7' };
const MANY = { field: 'shop', value: '1' };
const NONE: Conditions = {
  kind: 'orders',
  skippedStates: [],
  skippedSorts: [],
  fields: [],
  status: null,
  before: null,
};

/** Each search with its name, its conditions, its cursor, and the first key that it finds. */
export const NARROW: readonly (readonly [string, Partial<Conditions>, string, string])[] = [
  ['a rare state', { skippedStates: ['closed'] }, '', 'o139981'],
  ['a common state', { skippedStates: ['open'] }, 'o120000', 'o120001'],
  ['a rare value', { skippedStates: ['open'], fields: [FEW] }, '', 'o100007'],
  ['a common value', { fields: [MANY] }, 'o120000', 'o120001'],
  ['a common value, a rare state', { skippedStates: ['closed'], fields: [MANY] }, '', 'o139981'],
  ['a common and a rare value', { fields: [MANY, FEW] }, '', 'o100007'],
  ['halted', { status: 'halted' }, '', 'o139961'],
  ['old', { before: 20 }, '', 'o139981'],
];

export async function expectPage(
  store: Pick<Searches, 'find'>,
  [name, conditions, after, first]: (typeof NARROW)[number],
): Promise<void> {
  const { keys } = await search(
    { store, clock: systemClock },
    { ...NONE, ...conditions },
    after,
    20,
  );
  expect([name, keys.length, keys[0]?.key]).toEqual([name, 20, first]);
}

/** Searches that take several rounds. */
export async function expectCounts(store: Searches): Promise<void> {
  const count = async (conditions: Partial<Conditions>) => {
    const host = { store, clock: systemClock };
    const { totals } = await search(host, { ...NONE, ...conditions }, '', null);
    return totals.reduce((sum, total) => sum + total.count, 0);
  };
  expect(await count({})).toBe(ORDERS);
  expect(await count({ skippedStates: ['open'], fields: [MANY] })).toBe(ORDERS - 20);
  expect(await count({ before: 7_000 })).toBe(7_000);
}
