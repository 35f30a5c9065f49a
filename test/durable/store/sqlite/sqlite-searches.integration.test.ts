import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Search } from '../../../../src/durable/store/search.ts';
import { Connection } from '../../../../src/durable/store/sqlite/connection.ts';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { newFile, ownerOf } from '../../../support/sqlite.ts';
import { expectCounts, expectPage, fill, NARROW, ORDERS } from '../narrow-searches.ts';

const BY_KEY = 'sqlite_autoindex_chartmesh_entity_1 (cluster=? AND kind=? AND key';
const BY_VALUE = 'PRIMARY KEY (cluster=? AND kind=? AND field=? AND value=? AND key>?';

describe('a page of a list of entities in SQLite', () => {
  test('examines few rows, and each of its statements uses the intended index', async () => {
    const file = newFile();
    const session = await ownerOf(sqliteStore(file));
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    database.exec(fill('shop', 'text'));
    const all = vi.spyOn(Connection.prototype, 'all');
    onTestFinished(() => all.mockRestore());

    for (const each of NARROW) {
      let steps = 0;
      const find = (search: Search) => {
        steps += search.steps;
        return session.find(search);
      };
      await expectPage({ find }, each);
      expect(steps, each[0]).toBeLessThan(ORDERS / 10);
    }
    const statements = all.mock.calls.splice(0).filter(([text]) => text.includes(':p0'));
    const planner = Connection.share(database);
    const reads = statements
      .flatMap(([text, values]) =>
        planner.all<{ detail: string }>(`explain query plan ${text}`, values),
      )
      .map(({ detail }) => detail)
      .filter((step) => /^(SCAN|SEARCH) (e|f|chartmesh_\w+)\b/.test(step))
      .map((step) => step.replace(/^SEARCH \w+ USING (COVERING )?(INDEX )?/, ''));
    expect([...new Set(reads)].sort()).toEqual([
      `${BY_VALUE} AND key<?)`,
      `${BY_VALUE})`,
      'chartmesh_entity_halted (cluster=? AND kind=?)',
      'chartmesh_entity_state (cluster=? AND kind=? AND state=? AND since<?)',
      'chartmesh_entity_state (cluster=? AND kind=? AND state=?)',
      // One step to the first state, and one to each next.
      'chartmesh_entity_state (cluster=? AND kind=? AND state>?)',
      'chartmesh_entity_state (cluster=? AND kind=?)',
      `${BY_KEY}=?)`,
      `${BY_KEY}>? AND key<?)`,
      `${BY_KEY}>?)`,
    ]);
    await expectCounts(session);
  });
});
