import { expect, test } from 'vitest';
import { DuePoll } from '../../../src/durable/scheduler/due-poll.ts';
import type { StoreSession } from '../../../src/durable/store/entity-store.ts';
import { systemClock } from '../../../src/system/clock.ts';

/**
 * Polls for the due entities of the kinds a, b and c, with pages of 3. Each key consists of the
 * letter of its kind and its due time.
 */
async function poll(keys: readonly string[], fails = (_kinds: string) => false) {
  const rows = keys.map((key) => ({
    kind: key.charAt(0),
    key,
    shard: 0,
    due: Number(key.slice(1)),
    isUnreadable: false,
  }));
  const statements: string[] = [];
  const due: StoreSession['due'] = async (shards, before, limit) => {
    const kinds = shards.map(({ kind }) => kind).join('');
    statements.push(kinds);
    if (fails(kinds)) throw new Error('timeout');
    return rows.filter((row) => kinds.includes(row.kind) && row.due < before).slice(0, limit);
  };
  const shared = new DuePoll({ due }, systemClock, new Map());
  const pages = await Promise.all(
    Object.entries({ a: 10, b: 10, c: 20 }).map(([kind, before]) =>
      shared
        .due([{ kind, shard: 0 }], before, 3)
        .then((page) => page.map(({ key }) => key).join(), String),
    ),
  );
  shared.stop();
  return { pages, statements };
}

test('kinds share one query for due entities, and each gets only those that are due before its own time', async () => {
  expect(await poll(['a15', 'c15'])).toEqual({ pages: ['', '', 'c15'], statements: ['abc'] });
});

test('if the shared query returns a full page, only the kinds on that page are queried again separately', async () => {
  expect(await poll(['a1', 'a2', 'a3', 'a4', 'c5'])).toEqual({
    pages: ['a1,a2,a3', '', 'c5'],
    statements: ['abc', 'a', 'bc'],
  });
});

test('a kind that fills only part of a full shared page misses none of its due entities', async () => {
  expect((await poll(['a1', 'b2', 'a3', 'b4'])).pages).toEqual(['a1,a3', 'b2,b4', '']);
});

test('a kind whose read fails does not hold up the others', async () => {
  const { pages } = await poll(['a1', 'c2'], (kinds) => kinds.includes('b'));
  expect(pages).toEqual(['a1', 'Error: timeout', 'c2']);
});
