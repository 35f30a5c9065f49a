/** Posts in a transaction of the application, on SQLite. */

import { DatabaseSync } from 'node:sqlite';
import { describe, expect, onTestFinished, test } from 'vitest';
import { entities, memoryStore, sqliteStore } from '../../../../src/durable/index.ts';
import { newFile } from '../../../support/sqlite.ts';
import { nodeOf, serveTabs } from '../../entities/tabs.ts';
import { add, open } from './user-transaction.fixtures.ts';

const refusal = (reason: string) => expect.objectContaining({ reason });

describe("a post in the application's SQLite transaction", () => {
  test('throws at once for a wrong tx, which stays usable', async () => {
    const own = await open();
    const { tabs, cluster } = await serveTabs(sqliteStore(own));
    const post = (tx: typeof own) => () => tabs.get('a').post(add(1), { tx });
    expect(post(own)).toThrow(refusal('not_open'));
    const copied = newFile();
    own.exec(`vacuum into '${copied}'`);
    for (const other of [await open(), await open(copied)]) {
      other.exec('begin');
      expect(post(other)).toThrow(refusal('other_database'));
      other.exec('commit');
    }
    own.exec('begin');
    const typo = entities(cluster, { name: 'tbas' }).get('a');
    expect(() => typo.post(add(1), { tx: own })).toThrow(refusal('unknown_kind'));
    own.exec('commit');
    expect(own.prepare('select id from chartmesh_inbox').all({})).toEqual([]);
  });

  test('commits together with an unfinished `update ... returning`, and does not undo it', async () => {
    const own = new DatabaseSync(newFile());
    onTestFinished(() => own.close());
    own.exec('create table mails (sent); insert into mails values (0), (0), (0)');
    const { tabs, items } = await serveTabs(sqliteStore(own));
    await tabs.create('a', { guest: 'ann' });
    for (const _ of own.prepare('update mails set sent = 1 returning sent').iterate())
      void tabs.get('a').post(add(1), { tx: own });
    expect(own.prepare('select sum(sent) as sent from mails').get()?.sent).toBe(3);
    await expect.poll(() => items('a')).toEqual([1, 1, 1]);
  });

  test('is refused for another in-memory database, and for another type of store', async () => {
    const [own, other] = [await open(':memory:'), await open(':memory:')];
    await nodeOf(sqliteStore(other));
    const nodes = [await serveTabs(sqliteStore(own)), await serveTabs(memoryStore())];
    other.exec('begin');
    for (const { tabs } of nodes) {
      expect(() => tabs.get('a').post(add(1), { tx: other })).toThrow(refusal('other_database'));
    }
    other.exec('commit');
  });
});
