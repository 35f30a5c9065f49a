/** What a page of due entities costs when many more are due. */
import { expect, test } from 'vitest';
import { blockOf } from '../../../../harness/manual/blocks.ts';
import type { DueEntity } from '../../../../src/durable/store/entity-store.ts';
import { postgresStore } from '../../../../src/durable/store/postgres/postgres-store.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { usePostgres } from './lab.ts';

const ROWS = 32_000;
const PAGE = 100;
const NOW = 1_000_000;

describePostgres('the pages of a scan for due entities in PostgreSQL', () => {
  const lab = usePostgres();

  /** `due` is SQL for the due time of entity number `n`, which lies in the shard `n % count`. */
  async function filled(due: string, count: number, rows = ROWS) {
    const database = await lab.database();
    const store = postgresStore(lab.pool(database), { schema: 'chartmesh' });
    const session = await lab.open(store);
    await lab.sql(
      database,
      `alter table chartmesh.chartmesh_entity set (autovacuum_enabled = off);
      insert into chartmesh.chartmesh_entity (cluster, kind, key, shard, state, since, due, version, tag)
      select 'shop', 'orders', md5(n::text), n % ${count}, 'open', 0, ${due}, 1, n
      from generate_series(1, ${rows}) n`,
    );
    const shards = Array.from({ length: count }, (_, shard) => ({ kind: 'orders', shard }));
    const pages = async (wanted: number) => {
      const found: DueEntity[] = [];
      for (let page = 0; page < wanted; page += 1) {
        found.push(...(await session.due(shards, NOW, PAGE, found.at(-1))));
      }
      return found;
    };
    /**
     * Ends the session and returns the index rows that it has read. A server process reports its
     * statistics when it ends.
     */
    const readRows = async () => {
      await session.close();
      await expect.poll(() => lab.backends(database)).toBe(0);
      const [[sum] = []] = await lab.sql(
        database,
        `select sum(idx_tup_read) from pg_stat_user_indexes where relname = 'chartmesh_entity'`,
      );
      return Number(sum);
    };
    return { database, pages, readRows };
  }

  const CASES = [
    ['share one due time', '5'],
    ['have a due time each', 'n'],
    ['share a few due times', 'n % 7'],
    ['are due shard after shard', 'n % 64 * 1000 + n / 64'],
  ];

  test.each(CASES)('read only a small part of the table, if all entities %s', async (_, due) => {
    const { pages, readRows } = await filled(due, 64);
    expect(await pages(3)).toHaveLength(3 * PAGE);
    expect(await readRows()).toSatisfy((rows) => rows >= 3 * PAGE && rows < ROWS / 3);
  });

  test.each(CASES)('contain each entity once and in order, if all entities %s', async (_, due) => {
    const { database, pages } = await filled(due, 64, 1_050);
    const all = 'select key from chartmesh.chartmesh_entity order by due, shard, key';
    expect((await pages(11)).map(({ key }) => [key])).toEqual(await lab.sql(database, all));
  });

  test('do not sort a shard with the index that `postgresStore` recommends', async () => {
    const { database, pages, readRows } = await filled('5', 2);
    await lab.sql(database, blockOf('docs/reference/postgresql.md', 'create index concurrently'));
    expect(await pages(3)).toHaveLength(3 * PAGE);
    expect(await readRows()).toSatisfy((rows) => rows >= 3 * PAGE && rows < 6 * PAGE);
  });
});
