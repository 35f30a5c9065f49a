import { describe, expect, test } from 'vitest';
import { Connection } from '../../../../src/durable/store/sqlite/connection.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { createTables } from '../../../../src/durable/store/sqlite/schema.ts';
import * as sql from '../../../../src/durable/store/sqlite/sql.ts';
import { DEAD_LETTERS } from '../../../../src/durable/store/sqlite/sqlite-letters.ts';

const { COUNT, COUNT_FORGOTTEN, COUNT_HALTED } = sql;

/** The steps of the plan that read the table or its indexes. */
async function reads(statement: string): Promise<readonly string[]> {
  const database = openDatabase(':memory:');
  const connection = Connection.share(database);
  createTables(connection);
  const values = Object.fromEntries(
    [...statement.matchAll(/:(\w+)/g)].map(([, name]) => [name, 1]),
  );
  const steps = connection.all<{ detail: string }>(`explain query plan ${statement}`, values);
  database.close();
  return steps.map(({ detail }) => detail);
}

describe('a statement that the SQLite store runs often', () => {
  const OF_KEY = 'cluster=? AND kind=? AND key=?';
  const OF_POLL = 'chartmesh_inbox_poll (cluster=? AND kind=? AND parked=?';

  test.each([
    ['SIZES_OF_KEY', sql.SIZES_OF_KEY, `chartmesh_inbox_key (${OF_KEY})`],
    ['READ_INBOX', sql.READ_INBOX, `chartmesh_inbox_key (${OF_KEY})`],
    ['SIZES_OF_KIND', sql.SIZES_OF_KIND, 'chartmesh_inbox_key (cluster=? AND kind=?)'],
    ['REMOVE', sql.REMOVE, 'PRIMARY KEY (rowid=?)'],
    ['ADD_DEAD_LETTER', sql.ADD_DEAD_LETTER, 'PRIMARY KEY (rowid=?)'],
    ['FIRST_KIND', sql.FIRST_KIND, 'chartmesh_inbox_poll (cluster=?)'],
    ['NEXT_KIND', sql.NEXT_KIND, 'chartmesh_inbox_poll (cluster=? AND kind>?)'],
    ['HAS_PARKED', sql.HAS_PARKED, `${OF_POLL})`],
    ['NEXT_KEY', sql.NEXT_KEY, `${OF_POLL} AND shard=? AND key>?)`],
    ['NEXT_SHARD', sql.NEXT_SHARD, `${OF_POLL} AND shard>?)`],
    ['PARK', sql.PARK, `${OF_POLL} AND shard=? AND key=?)`],
    [
      'DUE',
      sql.DUE,
      'chartmesh_entity_due (cluster=? AND kind=? AND shard=? AND (due,key)>(?,?) AND (due,key)<(?,?))',
    ],
    ['DEAD_LETTERS', DEAD_LETTERS, 'chartmesh_dead_at (cluster=? AND kind=? AND (at,id)<(?,?))'],
    ['CLEAN_DEAD', sql.CLEAN_DEAD, 'chartmesh_dead_at (cluster=? AND kind=? AND at<?)'],
  ])('reads only its own rows, and sorts nothing: %s', async (_, statement, index) => {
    const steps = (await reads(statement)).join('\n');
    expect(steps).toContain(index);
    expect(steps).not.toMatch(/SCAN|TEMP B-TREE/);
  });

  test('finds the oldest messages by the primary key, and sorts nothing', async () => {
    const steps = (await reads(sql.OLDEST_MESSAGES)).join('\n');
    expect(steps).toContain('PRIMARY KEY (rowid>?)');
    expect(steps).not.toMatch(/SCAN chartmesh|TEMP B-TREE/);
  });
});

describe("the counts of a kind's entities in SQLite", () => {
  const SEARCH = 'SEARCH chartmesh_entity USING';

  test.each([
    [
      'of each state',
      COUNT,
      [`${SEARCH} COVERING INDEX chartmesh_entity_state (cluster=? AND kind=? AND state=?)`],
    ],
    [
      'of the state of tombstones',
      COUNT_FORGOTTEN,
      [`${SEARCH} INDEX chartmesh_entity_state (cluster=? AND kind=? AND state=?)`],
    ],
    [
      'of the halted',
      COUNT_HALTED,
      [`${SEARCH} INDEX chartmesh_entity_halted (cluster=? AND kind=?)`],
    ],
  ])(
    '%s use only an index, or read only the rows of forgotten or halted entities',
    async (_, count, searches) => {
      const steps = await reads(count);
      expect(steps.filter((step) => /^(SEARCH|SCAN) chartmesh/.test(step))).toEqual(searches);
    },
  );
});
