/** The table and its actions select by any field of the context, without an index. */
import { expect, test } from 'vitest';
import type { Place } from '../../../src/console/protocol/place.ts';
import type { Failure, MachineView, RowPage } from '../../../src/console/protocol/views.ts';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { KindNode } from '../../durable/entities/kind-node.ts';
import { ADMIN, consoleOf, type Sent } from '../client.ts';

const kind = defineKind({ name: 'mails', machine: sequence().sleep('due', 3_600_000).done() });
const machine = 'entity:mails';
const READER = { id: 'bob', may: [] };

type Table = MachineView & { page: RowPage & { failure?: string } };

async function consoleWith(inputs: object[]) {
  const site = await KindNode.start([kind]);
  const created = inputs.map((input, n) => site.of(kind).create(`m${10_000 + n}`, input));
  await site.run(Promise.all(created));
  const { view, api } = consoleOf(site.sim.node('n1').cluster);
  const table = (place: Place, user = ADMIN) =>
    site.sim.settle(view<Table>('machine', { machine, ...place }, user));
  const call = (route: string, place: Place, more?: Sent) =>
    site.sim.settle(api<Failure>(route, { machine, ...place }, more));
  return { site, table, call };
}

const keysOf = ({ page }: Table) => page.rows.map(({ key }) => key);

test("the console's table lists the matches for an unindexed context field page by page, and says how many entities it scanned", async () => {
  const { table } = await consoleWith(
    Array.from({ length: 60 }, (_, n) => ({ team: n % 2 ? 'bolt' : 'acme' })),
  );
  const filter = { field: 'context.input.team', value: 'bolt' };
  const first = await table(filter);
  expect(first).toMatchObject({
    matches: null,
    page: { rows: { length: 25 }, scan: { count: 50 } },
  });
  const second = await table({ ...filter, after: first.page.next ?? '' });
  expect(keysOf(second)).toEqual(['m10051', 'm10053', 'm10055', 'm10057', 'm10059']);
  expect(second.page.next).toBe(null);
});

test('a bulk action with a filter on a context field leaves entities that do not match unchanged', async () => {
  const { site, call } = await consoleWith([{ team: 'acme' }, { team: 'bolt' }, {}]);
  const filter = { field: 'context.input.team', value: 'bolt' };
  expect(await call('keys', filter)).toMatchObject({ keys: ['m10001'], next: null });
  const body = { after: null, keys: ['m10000', 'm10001'] };
  expect(await call('forget-many', filter, { body })).toMatchObject({ done: 1, unmatched: 1 });
  expect(await site.run(site.of(kind).count())).toBe(2);
});

test('the console refuses a filter on a context field that no entity has', async () => {
  const { table, call } = await consoleWith([{ team: 'bolt' }]);
  const filter = { field: 'context.input.taem', value: 'bolt' };
  expect((await table(filter)).page.failure).toContain('check its spelling');
  expect((await call('keys', filter)).error.message).toContain('check its spelling');
});

test('only a user with the right `reveal` can select by a hidden value', async () => {
  const url = 'postgres://app:hunter2@db.test/shop';
  const { table, call } = await consoleWith([{ email: 'ada@example.com', url }]);
  const byEmail = { field: 'context.input.email', value: 'ada@example.com' };
  const byUrl = { field: 'context.input.url', value: url };
  expect(keysOf(await table(byEmail))).toEqual(['m10000']);
  expect(keysOf(await table(byUrl))).toEqual(['m10000']);
  expect((await table(byEmail, READER)).page.failure).toContain('needs the right "reveal"');
  expect((await call('keys', byEmail, { user: READER })).error.message).toContain('"reveal"');
  expect(keysOf(await table(byUrl, READER))).toEqual([]);
});
