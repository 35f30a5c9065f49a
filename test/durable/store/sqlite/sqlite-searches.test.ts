import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Connection } from '../../../../src/durable/store/sqlite/connection.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { newFile, ownerOf } from '../../../support/sqlite.ts';
import { listByFind } from '../list.ts';

describe('a page of the oldest entities', () => {
  const BY_STATE = 'chartmesh_entity_state (cluster=? AND kind=?';
  const AFTER = '(since,key)>(?,?))';
  const HALTED = [`chartmesh_entity_halted (cluster=? AND kind=? AND ${AFTER}`];
  const EACH_STATE = [
    'INTEGER PRIMARY KEY (rowid=?)',
    `${BY_STATE} AND state=? AND ${AFTER}`,
    `${BY_STATE} AND state>?)`,
    `${BY_STATE})`,
  ];

  test.each([
    [{}, EACH_STATE, 1],
    [{ except: ['paid'] }, EACH_STATE, 1],
    [{ isHalted: true, except: ['paid'] }, HALTED, 0],
    [{ isHalted: true }, HALTED, 0],
  ])('for %j is read along an index, and only pages are sorted', async (query, indexes, sorts) => {
    const file = newFile();
    const session = await ownerOf(sqliteStore(file));
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    const all = vi.spyOn(Connection.prototype, 'all');
    onTestFinished(() => all.mockRestore());
    await listByFind(session, {
      kind: 'orders',
      limit: 10,
      after: { since: 1, key: 'a' },
      ...query,
    });
    const [text, values] = all.mock.calls.find(([each]) => each.includes(':p0')) ?? [];
    const steps = Connection.share(database)
      .all<{ detail: string }>(`explain query plan ${text}`, values)
      .map(({ detail }) => detail);
    const reads = steps
      .filter((step) => /^(SCAN|SEARCH) e\b/.test(step))
      .map((step) => step.replace(/^SEARCH e USING (COVERING )?(INDEX )?/, ''));
    expect(reads.sort()).toEqual(indexes);
    expect(steps.filter((step) => step.includes('TEMP B-TREE'))).toHaveLength(sorts);
  });
});
