/** What PostgreSQL reads for lists and counts of 100,000 entities. */
import pg from 'pg';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { POSTGRES_SCHEMA } from '../../../../src/durable/store/postgres/schema.ts';
import { PostgresSearches, statementOf } from '../../../../src/durable/store/postgres/searches.ts';
import { COUNT, STATES } from '../../../../src/durable/store/postgres/sql.ts';
import { SETTINGS } from '../../../../src/durable/store/postgres/statement.ts';
import { troubleOf, versionsOf } from '../../../../src/durable/store/postgres/statistics.ts';
import { found } from '../../../../src/durable/store/search-sql.ts';
import { describePostgres, PostgresServer } from '../../../support/postgres-server.ts';
import { listByFind } from '../list.ts';

const ENTITIES = 100_000;
const LIMIT = 200;

/** Every fourth entity is in each state; each thousandth has halted. Entity n has `since` n. */
const FILL = `
insert into chartmesh_entity (cluster, kind, key, shard, state, since, halted, version, tag, body)
select 'shop', 'orders', 'o-' || n, n % 256, (array['open', 'packing', 'paid', 'sent'])[1 + n % 4],
  n, case when n % 1000 = 0 then 'out of paper' end, 1, n, decode(repeat('ab', 500), 'hex')
from generate_series(1, ${ENTITIES}) n`;

/** A node of a query plan, as `explain analyze` describes it. */
interface Step {
  readonly 'Node Type': string;
  readonly 'Relation Name'?: string;
  readonly 'Actual Rows': number;
  readonly 'Actual Loops': number;
  readonly 'Rows Removed by Filter'?: number;
  readonly 'Heap Fetches'?: number;
  readonly Plans?: readonly Step[];
}

function stepsIn(step: Step): readonly Step[] {
  return [step, ...(step.Plans ?? []).flatMap(stepsIn)];
}

describePostgres('among 100,000 entities in PostgreSQL', () => {
  let server: PostgresServer;
  let client: pg.Client;

  beforeAll(async () => {
    server = await PostgresServer.start();
    client = new pg.Client(server.options);
    await client.connect();
    await client.query(POSTGRES_SCHEMA);
    await client.query(FILL);
    // Vacuums the table, as autovacuum would within a minute. One vacuum can leave a few pages not
    // marked all-visible, for example if they are pinned, so it is repeated.
    await vi.waitFor(async () => {
      await client.query('vacuum analyze chartmesh_entity');
      const pages =
        "select relpages - relallvisible as rest from pg_class where relname = 'chartmesh_entity'";
      expect((await client.query(pages)).rows).toEqual([{ rest: 0 }]);
    }, 60_000);
    await client.query('begin');
    await client.query(SETTINGS, ['60000', null]);
    // Parallel workers would report a rounded mean of their rows.
    await client.query('set max_parallel_workers_per_gather = 0');
  });
  afterAll(async () => {
    await client.end();
    await server.stop();
  });

  /** The rows and index entries read by the statement, and those for which it reads the table. */
  async function reads(statement: string, values: readonly unknown[]) {
    const { rows } = await client.query({
      ...{ text: `explain (analyze, format json) ${statement}`, rowMode: 'array' },
      values: [...values],
    });
    const [[plans] = []] = rows;
    const scans = stepsIn(plans[0].Plan).filter((step) => step['Relation Name'] !== undefined);
    const read = (step: Step) =>
      (step['Actual Rows'] + (step['Rows Removed by Filter'] ?? 0)) * step['Actual Loops'];
    const inTable = (step: Step) =>
      step['Node Type'] === 'Index Only Scan' ? (step['Heap Fetches'] ?? 0) : read(step);
    const sum = (of: (step: Step) => number) => scans.reduce((all, step) => all + of(step), 0);
    return { all: sum(read), inTable: sum(inTable) };
  }

  const after = { since: 50_000, key: 'o-50000' };
  const onlyPaid = ['open', 'packing', 'sent'];

  test.each([
    ['the first page', {}, 4],
    ['a page in the middle', { after }, 4],
    ['a page of one state', { after, except: onlyPaid }, 1],
    ['the oldest of a state', { before: 90_000, except: onlyPaid }, 1],
    ['the halted ones', { isHalted: true }, 1],
    ['the halted ones of a state', { isHalted: true, except: ['packing', 'paid', 'sent'] }, 1],
  ])('%s reads about one page of rows per state', async (_, query, states) => {
    let read = 0;
    const searches = new PostgresSearches('shop', async (text, values) => {
      read += (await reads(text, values)).all;
      return [];
    });
    await listByFind(searches, { kind: 'orders', limit: LIMIT, ...query });
    expect(read).toBeGreaterThanOrEqual(100);
    // Beyond the page, a few rows of equal age are sorted by their keys.
    expect(read).toBeLessThan(states * (LIMIT + 50));
  });

  test('listing the states reads about one index entry for each', async () => {
    expect((await reads(STATES, ['shop', 'orders'])).all).toBeLessThan(10);
  });

  test('`troubleOf` reads only the halted rows, and `versionsOf` one page', async () => {
    const read: number[] = [];
    const run = async (text: string, values: readonly unknown[]) => {
      read.push((await reads(text, ['shop', ...values])).all);
      return [['1', '0', '0', '0']];
    };
    await troubleOf(run, {
      kind: 'orders',
      dueBefore: 9,
      sentBefore: 9,
      maxMessages: LIMIT,
      maxRows: ENTITIES,
      maxGroups: LIMIT,
    });
    await versionsOf(run, { kind: 'orders', version: 2, after: 'o-5', maxRows: LIMIT });
    expect(read).toEqual([100, 100, LIMIT]);
  });

  test('a page of `count()` without a filter reads only an index', async () => {
    const none = { skippedStates: [], skippedSorts: [], fields: [], status: null, before: null };
    const page = { along: 'keys', after: '', steps: ENTITIES, limit: null } as const;
    const search = { ...none, ...page, kind: 'orders', isUngrouped: true };
    const statement = statementOf('shop', (to) => found(search, null, to));
    expect(await reads(...statement)).toEqual({ all: ENTITIES, inTable: 0 });
  });

  test('a count along a whole index is one statement, which reads no more rows than its step limit', async () => {
    const read: number[] = [];
    const searches = new PostgresSearches('shop', async (text, values) => {
      read.push((await reads(text, values)).all);
      return (await client.query({ text, values: [...values], rowMode: 'array' })).rows;
    });
    const none = { skippedStates: [], skippedSorts: [], fields: [], status: null, before: null };
    const scan = { ...none, kind: 'orders', after: '', steps: 500, limit: null };
    expect(await searches.find({ ...scan, along: 'states' })).toMatchObject({
      totals: [],
      reached: '',
    });
    expect(await searches.find({ ...scan, along: 'halted' })).toMatchObject({
      totals: [{ count: 100 }],
      reached: null,
    });
    expect(read.map((rows) => rows < 510)).toEqual([true, true]);
  });

  test('a count reads only an index, and the rows of halted entities', async () => {
    const { all, inTable } = await reads(COUNT, ['shop', 'orders', [], 1, false]);
    // Finding the four states takes a further entry each.
    expect(all - ENTITIES - ENTITIES / 1_000).toBeLessThanOrEqual(5);
    expect(inTable).toBe(ENTITIES / 1_000);
  });
});
