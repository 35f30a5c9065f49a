/** The tests that every store of entities must pass. */
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import {
  type DueEntity,
  type EntityStore,
  type InboxPosition,
  type LeaseId,
  type ReadRequest,
  type RecordColumns,
  type RelayBatch,
  randomId,
  type ScannedRecord,
  type SentRow,
  type StoreSession,
  type WaitingPage,
  type WaitingQuery,
  type WriteRequest,
} from '../../../src/durable/store/entity-store.ts';
import type { PeekQuery } from '../../../src/durable/store/inbox-peek.ts';
import type { DeadLetterFilter } from '../../../src/durable/store/letters.ts';
import { DURABLE } from '../../../src/limits/durable.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { systemRandom } from '../../../src/system/random.ts';
import { keepHistory } from './changes.ts';
import { feedContract } from './feed-contract.ts';
import { limitContract } from './limit-contract.ts';
import { listByFind } from './list.ts';
import { searchContract } from './search-contract.ts';

const HOUR_MS = 3_600_000;
const KIND = 'orders';
const SHARD = 3;
const SHARDS = 8;
const BORN = 2 ** 48 - 1;
const MIB = 1_048_576;
const FORMAT_1 = { status: null, born: null, revision: null };

const POLL = { kind: KIND, isParked: false, shards: [SHARD], after: null, limit: 99 };

const newId = () => randomId(systemRandom);
const text = (value: string) => new TextEncoder().encode(value);
const plain = (bytes: Uint8Array | null | undefined) =>
  bytes ? new TextDecoder().decode(bytes) : null;

/** The columns of a record of format 2. */
function newColumns(changes: Partial<RecordColumns> = {}): RecordColumns {
  return {
    state: 'open',
    since: 1_000,
    version: 1,
    halted: null,
    status: 'active',
    born: BORN,
    revision: 1,
    attempts: 0,
    ...changes,
  };
}

/** A message whose body is the given string. */
export function newMessage(key: string, body: string, changes: Partial<SentRow> = {}): SentRow {
  return { kind: KIND, shard: SHARD, key, once: null, body: text(body), ...changes };
}

/** A write of a record that is not there yet. */
export function newRecord(
  life: LeaseId,
  key: string,
  changes: Partial<WriteRequest> = {},
): WriteRequest {
  return {
    kind: KIND,
    key,
    shard: SHARD,
    life,
    was: null,
    tag: newId(),
    body: text('first'),
    due: null,
    columns: newColumns(),
    once: [],
    ...changes,
  };
}

function load(life: LeaseId, key: string, changes: Partial<ReadRequest> = {}): ReadRequest {
  return { kind: KIND, key, shard: SHARD, life, was: null, ...changes };
}

export function storeContract(
  open: () => Promise<EntityStore>,
  /** The large cases can exceed a server's timeouts on a busy computer. */
  { withLargeCases = true } = {},
): void {
  let store: EntityStore;
  let cluster = '';
  let sessions: readonly StoreSession[] = [];

  beforeAll(async () => {
    store = await open();
  });
  afterEach(async () => {
    await Promise.all(sessions.map((session) => session.close()));
    sessions = [];
  });

  async function opened(name: string): Promise<StoreSession> {
    const session = await store.open(name, systemClock);
    sessions = [...sessions, session];
    return session;
  }

  /** Opens a session in a new cluster that no other test uses. */
  async function session(): Promise<StoreSession> {
    cluster = `${newId()}`;
    return opened(cluster);
  }

  feedContract(() => store, newRecord);
  searchContract(session, newRecord);
  limitContract(session, newRecord);

  describe('the list of nodes', () => {
    const entry = { id: 'a@10.0.0.1:1', since: null, founded: null, links: 0, yields: false };

    test('orders nodes by their first entry, and keeps the order through renewals', async () => {
      const on = await session();
      await on.enlist({ ...entry, uid: 'a' });
      await on.enlist({ ...entry, uid: 'b', id: "b'@[::1]:2" });
      const byUid = async () => (await on.nodes()).toSorted((x, y) => x.uid.localeCompare(y.uid));
      const [a, b] = await byUid();
      expect(a?.since).toBeLessThan(b?.since ?? 0);
      expect(a).toMatchObject({ founded: a?.since, links: 0, yields: false });
      expect(a?.ageMs).toBeLessThan(60_000);
      await on.enlist({ ...entry, uid: 'b', founded: 5, links: 3, yields: true });
      expect((await byUid())[1]).toMatchObject({
        id: "b'@[::1]:2",
        since: b?.since,
        founded: 5,
        links: 3,
        yields: true,
      });
    });

    test('restores a lost entry with its original `since`, and orders new entries after it', async () => {
      const on = await session();
      await on.enlist({ ...entry, uid: 'a', since: 2 ** 50, founded: 7 });
      await on.enlist({ ...entry, uid: 'b' });
      await on.delist('a');
      expect(await on.nodes()).toMatchObject([{ uid: 'b', since: 2 ** 50 + 1 }]);
    });

    test('is separate for each cluster', async () => {
      await (await session()).enlist({ ...entry, uid: 'a' });
      expect(await (await session()).nodes()).toEqual([]);
    });
  });

  async function join(on: StoreSession, name = 'a'): Promise<LeaseId> {
    const life = newId();
    await on.join(life, name, [{ kind: KIND, version: 1 }], SHARDS);
    return life;
  }

  /** Creates a lease that owns all shards. */
  async function owner(on: StoreSession): Promise<LeaseId> {
    const life = await join(on);
    expect(await on.claim(life, await on.shards())).toHaveLength(SHARDS);
    return life;
  }

  /** An owner of all shards, with shortcuts to write and read under its lease. */
  async function post() {
    const on = await session();
    const life = await owner(on);
    const read = (key: string, changes: Partial<ReadRequest> = {}) =>
      on.read(load(life, key, { inbox: 500, ...changes }));
    /** Replaces whatever record the key has. */
    const write = async (key: string, changes: Partial<WriteRequest> = {}) => {
      const { tag: was } = await on.read(load(life, key));
      expect(await on.write(newRecord(life, key, { was, ...changes }))).toBe(true);
    };
    const send = (sent: readonly SentRow[]) => write('sender', { sent });
    const bodies = async (key: string, changes: Partial<ReadRequest> = {}) =>
      (await read(key, changes)).inbox.map(({ body }) => plain(body));
    /** Refuses all messages that wait for the key. */
    const refuse = async (key: string, at = 5_000, born: number | null = BORN) => {
      const refused = (await read(key, { inbox: 2_000 })).inbox.map(({ id }) => refusal(id, at));
      await write(key, { refused, columns: newColumns({ born }) });
    };
    return { on, life, read, write, send, bodies, refuse };
  }

  describe('a scan of records', () => {
    async function pages(kind = KIND) {
      const all: (readonly ScannedRecord[])[] = [];
      for await (const page of store.records?.(cluster, kind, systemClock) ?? []) all.push(page);
      return all;
    }

    test('returns them in key order, without forgotten ones and those of other kinds or clusters', async () => {
      await (await post()).write('of another cluster');
      const { write } = await post();
      for (const key of ['😀', 'b', '\uffee', 'B', 'gone']) await write(key, { body: text(key) });
      await write('gone', { body: null });
      const found = (await pages()).flat().map(({ key, body }) => `${key} ${plain(body)}`);
      expect(found).toEqual(['B B', 'b b', '\uffee \uffee', '😀 😀']);
      expect(await pages('others')).toEqual([]);
    });

    test('`clustersWith` lists the clusters that have records of a kind, ignoring forgotten ones', async () => {
      const clustersOf = (kind: string) => store.clustersWith?.(kind, systemClock);
      await (await post()).write('kept');
      const first = cluster;
      const { write } = await post();
      await write('gone');
      expect(await clustersOf(KIND)).toEqual(expect.arrayContaining([first, cluster]));
      await write('gone', { body: null });
      expect(await clustersOf(KIND)).not.toContain(cluster);
      expect(await clustersOf('a kind without records')).toEqual([]);
    });

    test('ends a page at 200 records, or with the record that takes it beyond 4 MiB', async () => {
      const { on, life, write } = await post();
      const keys = Array.from({ length: 201 }, (_, n) => `a${n}`);
      await Promise.all(keys.map((key) => on.write(newRecord(life, key))));
      for (const key of ['x', 'y', 'z']) await write(key, { body: new Uint8Array(2 * MIB) });
      expect((await pages()).map(({ length }) => length)).toEqual([200, 3, 1]);
    });
  });

  describe('leases', () => {
    test.each([0.5, 1_000_000.25, 2 ** 52 + 1, -3])(
      'a lease returns the version %d of a served kind exactly as it was stored',
      async (version) => {
        const on = await session();
        await on.join(7, 'a', [{ kind: KIND, version }], 1);
        expect((await on.renew(7)).lives[0]?.serves).toEqual([{ kind: KIND, version }]);
      },
    );

    test('a lease lasts while it is renewed, and others see its renewal count', async () => {
      const on = await session();
      const a = await join(on, 'a');
      const b = await join(on, 'b');
      expect((await on.renew(a)).isMine).toBe(true);
      await on.renew(a);
      const { isMine, lives } = await on.renew(b);
      expect(isMine).toBe(true);
      expect(lives.find(({ life }) => life === a)).toEqual({
        life: a,
        name: 'a',
        beat: 2,
        serves: [{ kind: KIND, version: 1 }],
      });
      expect(lives).toHaveLength(2);
    });

    test('a lease is ended only with its latest renewal count', async () => {
      const on = await session();
      const a = await join(on);
      await on.renew(a);
      expect(await on.end(a, 0)).toBe(false);
      expect((await on.renew(a)).isMine).toBe(true);
      expect(await on.end(a, 2)).toBe(true);
      expect(await on.renew(a)).toEqual({ isMine: false, lives: [] });
      expect(await on.end(a, 2)).toBe(true);
    });

    test('if `end` and `renew` of a lease race, exactly one of them succeeds', async () => {
      const on = await session();
      const other = await opened(cluster);
      for (let round = 0; round < 20; round += 1) {
        const life = await join(on);
        const calls = [on.renew(life), other.end(life, 0)] as const;
        const [{ isMine }, isOver] = await Promise.all(calls);
        expect(isMine).toBe(!isOver);
      }
    });

    test('a lease that joins again may serve more kinds, but cannot rejoin once ended', async () => {
      const on = await session();
      const a = await owner(on);
      await on.renew(a);
      const serves = [
        { kind: KIND, version: 2 },
        { kind: 'customers', version: 1 },
      ];
      await on.join(a, 'a', serves, SHARDS);
      expect((await on.renew(a)).lives).toEqual([
        { life: a, name: 'a', beat: expect.toBeOneOf([1, 2]), serves },
      ]);
      const shards = await on.shards();
      expect(shards.filter(({ life }) => life === a)).toHaveLength(SHARDS);
      expect(shards.filter(({ isFree }) => isFree)).toHaveLength(SHARDS);
      expect(await on.end(a, null)).toBe(true);
      await on.join(a, 'a', serves, SHARDS);
      expect((await on.renew(a)).isMine).toBe(false);
    });
  });

  describe('shards', () => {
    test('a new kind has free shards, which its first lease claims', async () => {
      const on = await session();
      const a = await join(on);
      const free = await on.shards();
      expect([...free].sort((x, y) => x.shard - y.shard)[SHARD]).toEqual({
        kind: KIND,
        shard: SHARD,
        epoch: 0,
        life: null,
        isFree: true,
        isMarked: false,
      });
      expect(await on.claim(a, [{ kind: KIND, shard: SHARD, epoch: 0 }])).toEqual([
        { kind: KIND, shard: SHARD, epoch: 1 },
      ]);
      const rows = await on.shards();
      expect(rows).toHaveLength(SHARDS);
      expect(rows.filter(({ isFree }) => !isFree)).toEqual([
        { kind: KIND, shard: SHARD, epoch: 1, life: a, isFree: false, isMarked: true },
      ]);
    });

    test('two leases claim the same shards: each shard has one owner', async () => {
      const on = await session();
      const other = await opened(cluster);
      const [a, b] = [await join(on, 'a'), await join(other, 'b')];
      const free = await on.shards();
      const [ofA, ofB] = await Promise.all([on.claim(a, free), other.claim(b, free)]);
      expect(ofA.length + ofB.length).toBe(SHARDS);
      const rows = await on.shards();
      expect(rows.filter(({ life }) => life === a)).toHaveLength(ofA.length);
      expect(rows.filter(({ life }) => life === b)).toHaveLength(ofB.length);
    });

    test('if `claim` and `renew` race, the shards of the renewed lease are not taken', async () => {
      const on = await session();
      const a = await owner(on);
      const b = await join(on, 'b');
      const rows = await on.shards();
      const [, taken] = await Promise.all([on.renew(a), on.claim(b, rows)]);
      expect(taken).toEqual([]);
      await on.end(a, null);
      expect((await on.shards()).every(({ isFree }) => isFree)).toBe(true);
      expect(await on.claim(b, rows)).toHaveLength(SHARDS);
    });

    test('an ended lease claims nothing and is given nothing', async () => {
      const on = await session();
      const a = await owner(on);
      const b = await join(on, 'b');
      await on.end(b, null);
      expect(await on.give(b, await on.shards())).toEqual([]);
      await on.end(a, null);
      expect(await on.claim(b, await on.shards())).toEqual([]);
    });

    test('an owner gives a shard away once, with its current epoch', async () => {
      const on = await session();
      await owner(on);
      const b = await join(on, 'b');
      const shard = { kind: KIND, shard: SHARD, epoch: 1 };
      expect(await on.give(b, [{ ...shard, epoch: 0 }])).toEqual([]);
      expect(await on.give(b, [shard])).toEqual([{ ...shard, epoch: 2 }]);
      expect(await on.give(b, [shard])).toEqual([]);
    });

    test('a shard has `isMarked` from its first claim on, whoever owns it later', async () => {
      const on = await session();
      const [a, b] = [await join(on, 'a'), await join(on, 'b')];
      const marked = async () =>
        (await on.shards()).filter(({ isMarked }) => isMarked).map(({ shard }) => shard);
      await on.mark(a);
      expect(await marked()).toEqual([]);
      expect((await on.read(load(a, 'a'))).isMarked).toBe(false);
      await on.claim(a, [{ kind: KIND, shard: SHARD, epoch: 0 }]);
      await on.mark(a);
      await on.give(b, [{ kind: KIND, shard: SHARD, epoch: 1 }]);
      await on.end(b, null);
      expect(await marked()).toEqual([SHARD]);
      expect(await on.claim(a, [{ kind: KIND, shard: SHARD, epoch: 2 }])).toHaveLength(1);
      expect(await on.read(load(a, 'a'))).toMatchObject({ isMine: true, isMarked: true });
    });
  });

  describe('records', () => {
    test("a read returns the record's body, but omits it if the caller already has the current tag", async () => {
      const on = await session();
      const life = await owner(on);
      const missing = { isMine: true, tag: null, body: null, columns: null, once: [], inbox: [] };
      expect(await on.read(load(life, 'a'))).toMatchObject(missing);
      const record = newRecord(life, 'a');
      expect(await on.write(record)).toBe(true);
      const loaded = await on.read(load(life, 'a'));
      expect({ ...loaded, body: plain(loaded.body) }).toMatchObject({
        isMine: true,
        tag: record.tag,
        body: 'first',
        once: [],
      });
      expect((await on.read(load(life, 'a', { was: record.tag }))).body).toBeNull();
      expect(plain((await on.read(load(life, 'a', { was: 5 }))).body)).toBe('first');
    });

    test('a late write with an outdated tag changes nothing, even from the same owner', async () => {
      const on = await session();
      const life = await owner(on);
      const first = newRecord(life, 'a');
      await on.write(first);
      const late = newRecord(life, 'a', { was: first.tag, body: text('late') });
      const next = newRecord(life, 'a', { was: first.tag, body: text('next') });
      expect(await on.write(next)).toBe(true);
      expect(await on.write(late)).toBe(false);
      expect(await on.write(first)).toBe(false);
      const { tag, body } = await on.read(load(life, 'a'));
      expect([tag, plain(body)]).toEqual([next.tag, 'next']);
    });

    test('of two concurrent writes that expect the same tag, exactly one is stored', async () => {
      const on = await session();
      const other = await opened(cluster);
      const life = await owner(on);
      let was: number | null = null;
      for (let round = 0; round < 20; round += 1) {
        const [a, b] = [newRecord(life, 'a', { was }), newRecord(life, 'a', { was })];
        const [isA, isB] = await Promise.all([on.write(a), other.write(b)]);
        expect(isA).toBe(!isB);
        ({ tag: was } = await on.read(load(life, 'a')));
        expect(was).toBe(isA ? a.tag : b.tag);
      }
    });

    test('a former owner writes nothing, and its reads report the lost ownership', async () => {
      const on = await session();
      const a = await owner(on);
      const b = await join(on, 'b');
      const first = newRecord(a, 'a');
      await on.write(first);
      await on.give(b, [{ kind: KIND, shard: SHARD, epoch: 1 }]);
      expect(await on.write(newRecord(a, 'a', { was: first.tag }))).toBe(false);
      expect(await on.write(newRecord(a, 'another'))).toBe(false);
      expect((await on.read(load(a, 'a'))).isMine).toBe(false);
      expect((await on.read(load(b, 'a'))).isMine).toBe(true);
      expect(await on.write(newRecord(b, 'a', { was: first.tag }))).toBe(true);
    });

    test('a late write does not bring back what was forgotten', async () => {
      const on = await session();
      const life = await owner(on);
      const first = newRecord(life, 'a');
      await on.write(first);
      const columns = { ...first.columns, since: 10 * HOUR_MS };
      const forget = newRecord(life, 'a', { was: first.tag, body: null, columns });
      expect(await on.write(forget)).toBe(true);
      expect(await on.write(first)).toBe(false);
      const forgotten = await on.read(load(life, 'a'));
      expect([forgotten.tag, forgotten.body]).toEqual([forget.tag, null]);
      expect(await listByFind(on, { kind: KIND, limit: 9 })).toEqual([]);

      expect(await on.clean(11 * HOUR_MS)).toBe(0);
      expect(await on.clean(11 * HOUR_MS + 1)).toBe(1);
      expect((await on.read(load(life, 'a'))).tag).toBeNull();
    });

    test("a forgotten entity can be re-created by a write that expects its tombstone's tag, and is then not cleaned up", async () => {
      const on = await session();
      const life = await owner(on);
      const forget = newRecord(life, 'a', { body: null });
      await on.write(forget);
      expect(await on.write(newRecord(life, 'a', { was: forget.tag }))).toBe(true);
      expect(await on.clean(9 * HOUR_MS)).toBe(0);
      expect(plain((await on.read(load(life, 'a'))).body)).toBe('first');
    });

    test('receipts of `once` are stored with their record or not at all', async () => {
      const on = await session();
      const life = await owner(on);
      const answer = (id: string, value: string) => ({
        id,
        print: `print of ${id}`,
        answer: text(value),
        until: 5_000.5,
      });
      const first = newRecord(life, 'a', { once: [answer('x', '1'), answer('y', '2')] });
      expect(await on.write(first)).toBe(true);
      expect(await on.write(newRecord(life, 'a', { once: [answer('z', '3')] }))).toBe(false);
      const once = ['x', 'x', 'z', 'y'];
      const read = await on.read(load(life, 'a', { was: first.tag, once }));
      expect([read.isMine, read.tag, read.body]).toEqual([true, first.tag, null]);
      const found = read.once.map((each) => ({ ...each, answer: plain(each.answer) }));
      expect(found.sort((a, b) => (a.id < b.id ? -1 : 1))).toEqual([
        { id: 'x', print: 'print of x', answer: '1', until: 5_001 },
        { id: 'y', print: 'print of y', answer: '2', until: 5_001 },
      ]);
      expect((await on.read(load(life, 'b', { once }))).once).toEqual([]);

      const again = [answer('x', 'old'), answer('x', 'new')];
      expect(await on.write(newRecord(life, 'a', { was: first.tag, once: again }))).toBe(true);
      const [x] = (await on.read(load(life, 'a', { once: ['x'] }))).once;
      expect(plain(x?.answer)).toBe('new');
      expect(await on.clean(HOUR_MS + 5_001)).toBe(0);
      expect(await on.clean(HOUR_MS + 5_002)).toBe(2);
      expect((await on.read(load(life, 'a', { once }))).once).toEqual([]);
    });

    test('two clusters in one store do not touch each other', async () => {
      const [one, two] = [await session(), await session()];
      const [a, b] = [await owner(one), await owner(two)];
      const once = [{ id: 'x', print: '', answer: text(''), until: 1 }];
      const ofOne = newRecord(a, 'a');
      const ofTwo = newRecord(b, 'a', { body: text('second'), once });
      expect(await Promise.all([one.write(ofOne), two.write(ofTwo)])).toEqual([true, true]);
      expect(plain((await one.read(load(a, 'a'))).body)).toBe('first');
      expect(plain((await two.read(load(b, 'a'))).body)).toBe('second');
      expect((await one.read(load(a, 'a', { once: ['x'] }))).once).toEqual([]);
      expect((await two.read(load(a, 'a'))).isMine).toBe(false);
      expect((await one.renew(a)).lives).toHaveLength(1);
      expect(await two.end(a, null)).toBe(true);
      expect((await one.renew(a)).isMine).toBe(true);
      expect(await listByFind(one, { kind: KIND, limit: 9 })).toHaveLength(1);
      await two.write(newRecord(b, 'b', { body: null, due: 1 }));
      expect(await one.due([{ kind: KIND, shard: SHARD }], 9, 9)).toEqual([]);
      expect(await one.clean(9 * HOUR_MS)).toBe(0);
    });

    test('1,200 requests in one tick each get their own reply', async () => {
      const on = await session();
      const life = await owner(on);
      const keys = Array.from({ length: 1_200 }, (_, index) => `key ${index}`);
      const writes = keys.map((key) => on.write(newRecord(life, key, { body: text(key) })));
      expect(new Set(await Promise.all(writes))).toEqual(new Set([true]));
      const read = await Promise.all(keys.map((key) => on.read(load(life, key))));
      expect(read.map(({ body }) => plain(body))).toEqual(keys);
    });

    test.each([
      ['empty', new Uint8Array()],
      ['every byte', Uint8Array.from({ length: 256 }, (_, byte) => byte)],
      ['a megabyte', new Uint8Array(1_048_576).fill(255)],
    ])('a body comes back as it was: %s', async (_, body) => {
      const on = await session();
      const life = await owner(on);
      expect(await on.write(newRecord(life, 'a', { body }))).toBe(true);
      const read = await on.read(load(life, 'a'));
      expect(Buffer.compare(read.body ?? text('none'), body)).toBe(0);
    });
  });

  describe('columns and sizes', () => {
    test('a read returns the columns together with the body, but not if it only confirms the tag', async () => {
      const { on, life, read } = await post();
      const columns = {
        state: 'paid',
        since: 9,
        version: 4,
        halted: 'no stock',
        status: 'halted',
        born: BORN,
        revision: 2 ** 40,
        attempts: -3,
      } as const;
      const record = newRecord(life, 'a', { columns, due: 77 });
      await on.write(record);
      expect((await read('a')).columns).toEqual({ ...columns, due: 77 });
      expect((await read('a', { was: record.tag })).columns).toBeNull();
      await on.write(
        newRecord(life, 'a', { was: record.tag, body: null, columns: newColumns(FORMAT_1) }),
      );
      const forgotten = { state: 'forgotten', since: 1_000, version: 1, halted: null, due: null };
      expect((await read('a')).columns).toEqual({ ...forgotten, ...FORMAT_1, attempts: 0 });
    });

    test.each([
      [Number.POSITIVE_INFINITY, 9_007_199_254_740_991],
      [1e300, 9_007_199_254_740_991],
      [Number.NEGATIVE_INFINITY, -9_007_199_254_740_991],
    ])('the time %d is stored as %d', async (time, stored) => {
      const { read, write } = await post();
      const once = [{ id: 'x', print: '', answer: text('1'), until: time }];
      await write('a', { due: time, columns: newColumns({ since: time }), once });
      expect(await read('a', { once: ['x'] })).toMatchObject({
        columns: { due: stored, since: stored },
        once: [{ until: stored }],
      });
    });

    test.each<[string, () => Partial<WriteRequest>]>([
      ['the due time is NaN', () => ({ due: Number.NaN })],
      ['the revision must be', () => ({ columns: newColumns({ revision: 1.5 }) })],
      ['the born must be', () => ({ columns: newColumns({ born: 1e30 }) })],
      ['the number of attempts must be', () => ({ columns: newColumns({ attempts: 2 ** 31 }) })],
      ['the shard must be', () => ({ sent: [newMessage('a', 'm', { shard: -2 })] })],
      ['the id of a message must be', () => ({ ran: [Number.NaN] })],
      ['the record has 67108865 bytes', () => ({ body: new Uint8Array(64 * MIB + 1) })],
      [
        'a message has 67108865 bytes',
        () => ({ sent: [newMessage('a', '', { body: new Uint8Array(64 * MIB + 1) })] }),
      ],
    ])(
      'an invalid write is refused without affecting others in its batch: %s',
      async (problem, changes) => {
        const { on, life } = await post();
        const [good, bad] = await Promise.allSettled([
          on.write(newRecord(life, 'good')),
          on.write(newRecord(life, 'bad', changes())),
        ]);
        expect(good).toEqual({ status: 'fulfilled', value: true });
        const message = expect.stringContaining(problem);
        expect(bad).toMatchObject({ reason: { reason: 'refused', outcome: 'undone', message } });
      },
    );

    if (withLargeCases) {
      test('a record of 20 MiB is stored and read beside small ones', async () => {
        const { on, life, read } = await post();
        const body = systemRandom.bytes(20 * MIB);
        const records = [
          newRecord(life, 'a'),
          newRecord(life, 'large', { body }),
          newRecord(life, 'b'),
        ];
        expect(await Promise.all(records.map((each) => on.write(each)))).toEqual([
          true,
          true,
          true,
        ]);
        const [large, small] = await Promise.all([read('large'), read('a')]);
        expect(Buffer.compare(large.body ?? text('none'), body)).toBe(0);
        expect(plain(small.body)).toBe('first');
      });
    }

    test('requests beyond the queue limit are refused at once', async () => {
      const { on, life } = await post();
      const reads = Array.from({ length: 12_000 }, () => on.read(load(life, 'a')));
      const outcomes = await Promise.allSettled(reads);
      expect(outcomes.slice(0, 10_000).every(({ status }) => status === 'fulfilled')).toBe(true);
      expect(outcomes.at(-1)).toMatchObject({
        reason: { reason: 'overloaded', outcome: 'undone' },
      });
      expect((await on.read(load(life, 'a'))).isMine).toBe(true);
    });
  });

  describe('the inbox', () => {
    test('messages wait in the order of their writes, until their receiver removes them', async () => {
      const { read, write, send, bodies } = await post();
      await send([
        newMessage('a', '1', { once: 'x' }),
        newMessage('b', 'other'),
        newMessage('a', '2'),
      ]);
      await send([newMessage('a', '', { shard: -1 }), newMessage('a', 'far', { kind: 'others' })]);
      const { inbox, hasMore, tag } = await read('a');
      expect(inbox.map(({ once, body, event }) => [once, plain(body), event])).toEqual([
        ['x', '1', null],
        [null, '2', null],
        [null, '', null],
      ]);
      expect([hasMore, tag]).toEqual([false, null]);
      const [first = 0, second = 0, third = 0] = inbox.map(({ id }) => id);
      expect([first < second, second < third]).toEqual([true, true]);
      for (const { at } of inbox) expect(Math.abs(at - Date.now())).toBeLessThan(60_000);
      expect(await bodies('a', { inbox: 0 })).toEqual([]);
      await write('a', { ran: [first, third] });
      expect([await bodies('a'), await bodies('b')]).toEqual([['2'], ['other']]);
      expect(await bodies('a', { kind: 'others' })).toEqual(['far']);
    });

    test('a read that only confirms the tag also returns the waiting messages', async () => {
      const { on, life, bodies } = await post();
      const record = newRecord(life, 'a', { sent: [newMessage('a', 'to itself')] });
      await on.write(record);
      expect(await bodies('a', { was: record.tag })).toEqual(['to itself']);
    });

    test('a message id is not reused after the inbox has been empty', async () => {
      const { read, write, send } = await post();
      await send([newMessage('a', '1')]);
      const ran = (await read('a')).inbox.map(({ id }) => id);
      await write('a', { ran });
      await send([newMessage('a', '2')]);
      expect((await read('a')).inbox[0]?.id).toBeGreaterThan(Math.max(...ran));
    });

    test('a write is stored only while the messages that it consumes exist', async () => {
      const { on, life, read, write, send, bodies } = await post();
      await send([newMessage('a', '1'), newMessage('a', '2'), newMessage('b', '3')]);
      const [kept, lost] = (await read('a')).inbox;
      const [other] = (await read('b')).inbox;
      if (!kept || !lost || !other) throw new Error('a message is missing');
      await write('a', { ran: [lost.id] });
      const { tag: was } = await read('a');
      const reused = { id: kept.id, at: kept.at - 1 };
      for (const row of [lost, reused, other]) {
        const parts = { was, consumed: [kept, row], ran: [kept.id], sent: [newMessage('b', '4')] };
        const writes = [newRecord(life, 'a', parts), newRecord(life, `${newId()}`)];
        expect(await Promise.all(writes.map((each) => on.write(each)))).toEqual([false, true]);
      }
      expect([await bodies('a'), await bodies('b')]).toEqual([['1'], ['3']]);
      await write('a', { consumed: [kept], ran: [kept.id] });
      expect(await bodies('a')).toEqual([]);
    });

    test('a write consumes and refuses only rows of the queue that it names', async () => {
      const { on, life, read, write, send, bodies } = await post();
      const queue = `${KIND}//note`;
      const queued = (body: string) => newMessage('a', body, { kind: queue, once: `=${body}` });
      await send([newMessage('a', '0'), queued('1'), queued('2'), queued('3')]);
      const [own] = (await read('a')).inbox;
      const page = await read('a', { kind: queue, inbox: 2 });
      const [first, second] = page.inbox;
      if (!own || !first || !second) throw new Error('a message is missing');
      expect([page.inbox.length, page.hasMore, page.tag]).toEqual([2, true, null]);
      expect(await on.write(newRecord(life, 'a', { consumed: [first] }))).toBe(false);
      expect(await on.write(newRecord(life, 'a', { queue, consumed: [own] }))).toBe(false);
      const parts = { ran: [first.id, own.id], refused: [refusal(second.id, 5_000)] };
      await write('a', { queue, consumed: [first, second], ...parts });
      expect([await bodies('a'), await bodies('a', { kind: queue })]).toEqual([['0'], ['3']]);
      expect(await on.feedLag()).toEqual([]);
      await on.takeDead({ kind: KIND, lastId: null, isResent: true });
      expect((await read('a')).inbox.map(({ once, body }) => [once, plain(body)])).toEqual([
        [null, '0'],
        ['=2', '2'],
      ]);
    });

    test('a rejected write changes no message, even in a batch with a write that is stored', async () => {
      const { on, life, read, write, send, bodies, refuse } = await post();
      await send([newMessage('a', 'dead')]);
      await refuse('a');
      await write('a', { once: [{ id: 'x', print: '', answer: text('kept'), until: 1 }] });
      await send([newMessage('a', '1'), newMessage('a', '2')]);
      const { inbox, tag } = await read('a');
      const [first = 0, second = 0] = inbox.map(({ id }) => id);
      const parts = {
        sent: [newMessage('b', 'lost')],
        ran: [first],
        refused: [refusal(second)],
        erases: BORN,
      };
      for (const late of [
        newRecord(life, 'a', { ...parts, was: 5 }),
        newRecord(5, 'a', { ...parts, was: tag }),
      ]) {
        const neighbour = newRecord(life, `${late.tag}`, { sent: [newMessage('b', 'sent')] });
        expect(await Promise.all([on.write(late), on.write(neighbour)])).toEqual([false, true]);
      }
      await on.clean(0);
      expect([await bodies('a'), await bodies('b')]).toEqual([
        ['1', '2'],
        ['sent', 'sent'],
      ]);
      expect((await on.deadLetters(KIND, 9)).map(({ body }) => plain(body))).toEqual(['dead']);
      expect(plain((await read('a', { once: ['x'] })).once[0]?.answer)).toBe('kept');
    });

    test('a message that was refused for a missing entity does not become a dead letter if the entity has been created meanwhile', async () => {
      const { on, life, read, write, send, bodies } = await post();
      await send([newMessage('a', 'early')]);
      const refused = (await read('a')).inbox.map(({ id }) => refusal(id));
      await write('a', {});
      const columns = newColumns({ state: 'forgotten', ...FORMAT_1 });
      expect(await on.write(newRecord(life, 'a', { body: null, columns, refused }))).toBe(false);
      expect([await bodies('a'), await on.deadLetters(KIND, 9)]).toEqual([['early'], []]);
    });

    test('a read returns as many messages as were requested, and a MiB at most', async () => {
      const { read, write, send } = await post();
      const sizes = [MIB / 2, MIB / 2, 1, 2 * MIB, 1];
      await send(sizes.map((size) => newMessage('a', '', { body: new Uint8Array(size) })));
      const one = await read('a', { inbox: 1 });
      expect([one.inbox.length, one.hasMore]).toEqual([1, true]);
      const pages: unknown[] = [];
      for (let page = 0; page < 4; page += 1) {
        const { inbox, hasMore } = await read('a');
        pages.push([inbox.map(({ body }) => body?.length), hasMore]);
        await write('a', { ran: inbox.map(({ id }) => id) });
      }
      expect(pages).toEqual([
        [[524_288, 524_288], true],
        [[1], true],
        [[2_097_152], true],
        [[1], false],
      ]);
    });

    if (withLargeCases) {
      test('10,000 messages of one write keep their order', async () => {
        const { read, write, send } = await post();
        const numbers = Array.from({ length: 10_000 }, (_, index) => `${index}`);
        await send(numbers.map((each) => newMessage('a', each)));
        const found: (string | null)[] = [];
        for (let page = 0; page < 20; page += 1) {
          const { inbox } = await read('a');
          found.push(...inbox.map(({ body }) => plain(body)));
          await write('a', { ran: inbox.map(({ id }) => id) });
        }
        expect(found).toEqual(numbers);
        expect((await read('a')).inbox).toEqual([]);
      });
    }

    test('two clusters do not see the messages of each other', async () => {
      const [one, two] = [await post(), await post()];
      await one.send([newMessage('a', 'dead')]);
      await one.refuse('a');
      await one.send([newMessage('a', '1')]);
      expect(await two.bodies('a')).toEqual([]);
      expect(await two.on.waitingKinds()).toEqual([]);
      expect(await waitingKeys(two.on)).toEqual([]);
      expect(await two.on.park(KIND, [{ shard: SHARD, key: 'a' }])).toBe(0);
      expect(await two.on.pack(KIND, null, 1)).toBeNull();
      expect(await two.on.deadLetters(KIND, 9)).toEqual([]);
      await two.write('a', { erases: BORN });
      await two.on.clean(999 * HOUR_MS, undefined, [[KIND, 999 * HOUR_MS]]);
      expect(await one.on.deadLetters(KIND, 9)).toHaveLength(1);
    });
  });

  describe('the backlogs of keys', () => {
    async function filled() {
      const site = await post();
      const keys = ['b', '😀', 'a', 'b', 'b', 'c', 'a'];
      await site.send(keys.map((key, index) => newMessage(key, `${index}`)));
      await site.send([newMessage('a', 'other', { kind: 'others' })]);
      return site;
    }

    test.each([
      [{}, ['a 2', 'b 3', 'c 1', '😀 1']],
      [{ from: 'b' }, ['b 3', 'c 1', '😀 1']],
      [{ from: 'b\u0001' }, ['c 1', '😀 1']],
      [{ maxKeys: 1 }, ['a 2']],
      [{ maxRows: 4 }, ['a 2', 'b 3']],
      [{ from: 'b', maxRows: 2 }, ['b 2']],
      [{ kind: 'none' }, []],
    ])('with %j, are %j', async (changes, expected) => {
      const { on } = await filled();
      const page = await on.backlogs({ kind: KIND, from: '', maxKeys: 9, maxRows: 99, ...changes });
      expect(page.map(({ key, count }) => `${key} ${count}`)).toEqual(expected);
    });

    test('have the time of the first row, and the id of the last even beyond the cap', async () => {
      const { on, read } = await filled();
      const { inbox } = await read('b');
      expect(await on.backlogs({ kind: KIND, from: 'b', maxKeys: 1, maxRows: 1 })).toEqual([
        { key: 'b', count: 1, oldestAt: inbox[0]?.at, newestId: inbox[2]?.id },
      ]);
    });

    test('keep the expired receipt of an item while the key has an older row', async () => {
      const { on, read, write } = await filled();
      const at = (await read('a')).inbox[0]?.at ?? 0;
      const receipt = (id: string, print: string, until: number) => {
        return { id, print, until, answer: text('') };
      };
      const needed = receipt('=needed', 'item 1 2 ', at + 1);
      const once = [needed, receipt('=over', 'item 1 2 ', at), receipt('=event', '1', at + 1)];
      for (const key of ['a', 'empty']) await write(key, { once });
      expect(await on.clean(at + 2 * HOUR_MS)).toBe(6);
      const left = async (key: string) =>
        (await read(key, { once: once.map(({ id }) => id) })).once.map(({ id }) => id);
      expect([await left('a'), await left('empty')]).toEqual([['=needed'], []]);
      expect(await on.clean(at + 3 * HOUR_MS)).toBe(0);
    });

    test('keep the dead letter of an item that has reused a `once`, when that `once` runs', async () => {
      const { on, read, write, send } = await post();
      await send([newMessage('a', 'other', { once: '=x' })]);
      const [{ id = 0 } = {}] = (await read('a')).inbox;
      await write('a', { refused: [{ id, at: 5_000, reason: 'item_conflict', error: '' }] });
      await write('a', { ranOnce: ['=x'] });
      expect(await on.deadLetters(KIND, 9)).toHaveLength(1);
    });

    test('are listed in pages that begin after an id', async () => {
      const { on } = await filled();
      const query = { kind: KIND, key: 'b', limit: 2 };
      const first = await on.items({ ...query, afterId: 0 });
      const second = await on.items({ ...query, afterId: first[1]?.id ?? 0 });
      const bodies = [first, second].map((page) => page.map(({ body }) => plain(body)));
      expect(bodies).toEqual([['0', '3'], ['4']]);
    });
  });

  describe('the poll of the inbox', () => {
    test.each([1, 2, 99])(
      'finds each waiting key in the shards of this node, with a page limit of %d',
      async (limit) => {
        const { on, send } = await post();
        const places = [
          [3, '😀'],
          [3, '\uffff'],
          [1, 'z'],
          [2, 'far'],
          [2, 'farther'],
          [-1, 'any'],
          [3, '😀'],
          [7, 'far'],
        ] as const;
        await send(places.map(([shard, key]) => newMessage(key, 'm', { shard })));
        await send([newMessage('a', 'm', { kind: 'others' })]);
        expect(await waitingKeys(on, { shards: [3, 1], limit })).toEqual([
          { shard: -1, key: 'any', status: null, state: null },
          { shard: 1, key: 'z', status: null, state: null },
          { shard: 3, key: '\uffff', status: null, state: null },
          { shard: 3, key: '😀', status: null, state: null },
        ]);
      },
    );

    test('counts each key once against its limit, and each shard of another node once', async () => {
      const { on, send } = await post();
      const far = Array.from({ length: 50 }, (_, index) =>
        newMessage(`${index}`, 'm', { shard: 1 }),
      );
      await send([
        ...far,
        ...Array(50).fill(newMessage('a', 'm')),
        newMessage('b', 'm'),
        newMessage('c', 'm'),
      ]);
      const { keys, next } = await on.waiting({ ...POLL, limit: 3 });
      expect(keys.map(({ key }) => key)).toEqual(['a', 'b']);
      expect(next).not.toBeNull();
    });

    test('with `afterId`, returns the later rows of the kind and the shards, oldest first', async () => {
      const { on, send } = await post();
      const places = [
        ['z', 3],
        ['far', 1],
        ['b', -1],
        ['z', 3],
        ['a', 3],
      ] as const;
      for (const [key, shard] of places) {
        await send([newMessage(key, 'm', { shard }), newMessage(key, 'm', { kind: 'others' })]);
      }
      const query = { ...POLL, shards: [3], limit: 3 };
      const first = await on.waiting({ ...query, afterId: 0 });
      const second = await on.waiting({ ...query, afterId: first.keys[2]?.id ?? 0 });
      expect([first, second].map(({ keys, next }) => [keys.map(({ key }) => key), !!next])).toEqual(
        [
          [['z', 'b', 'z'], true],
          [['a'], false],
        ],
      );
    });

    test('reports the status of each receiver', async () => {
      const { on, write, send } = await post();
      for (const status of ['active', 'done', 'halted', 'unreadable'] as const) {
        await write(status, { columns: newColumns({ status }) });
      }
      await write('old', { columns: newColumns({ ...FORMAT_1, halted: 'no stock' }) });
      await send(
        ['active', 'done', 'halted', 'new', 'old', 'unreadable'].map((key) => newMessage(key, 'm')),
      );
      expect((await waitingKeys(on)).map(({ status }) => status)).toEqual([
        'active',
        'done',
        'halted',
        null,
        'halted',
        'unreadable',
      ]);
    });

    test('reports the state of each receiver that exists', async () => {
      const { on, write, send } = await post();
      await write('held', { columns: newColumns({ state: 'paused' }) });
      await write('was', { body: null, columns: newColumns({ state: 'forgotten' }) });
      await send(['held', 'new', 'was'].map((key) => newMessage(key, 'm')));
      for (const cursor of [{}, { afterId: 0 }]) {
        const { keys } = await on.waiting({ ...POLL, ...cursor });
        expect(keys.map(({ state }) => state)).toEqual(['paused', null, null]);
      }
    });

    test('lists parked messages separately from the others, while a read still returns both', async () => {
      const { on, send, bodies } = await post();
      const kinds = async () =>
        (await on.waitingKinds()).map(({ kind, isParked }) => `${kind} ${isParked}`).sort();
      const keys = async (isParked: boolean) =>
        (await waitingKeys(on, { isParked })).map(({ key }) => key);
      expect(await kinds()).toEqual([]);
      await send([
        newMessage('a', '1'),
        newMessage('a', '2'),
        newMessage('b', 'm'),
        newMessage('a', 'm', { kind: 'others' }),
      ]);
      expect(await kinds()).toEqual(['orders false', 'others false']);
      expect(await on.park(KIND, [{ shard: SHARD, key: 'a' }])).toBe(2);
      expect(await on.park(KIND, [{ shard: SHARD, key: 'a' }])).toBe(0);
      expect(await on.park(KIND, [])).toBe(0);
      expect(await kinds()).toEqual(['orders false', 'orders true', 'others false']);
      expect([await keys(false), await keys(true)]).toEqual([['b'], ['a']]);
      await send([newMessage('a', '3')]);
      expect(await keys(false)).toEqual(['a', 'b']);
      expect(await bodies('a')).toEqual(['1', '2', '3']);
    });

    test('`park` parks at most 1,000 messages in one call', async () => {
      const { on, send } = await post();
      await send(['a', 'b'].flatMap((key) => Array(600).fill(newMessage(key, 'm'))));
      const places = ['a', 'b'].map((key) => ({ shard: SHARD, key }));
      expect([await on.park(KIND, places), await on.park(KIND, places)]).toEqual([1_000, 200]);
    });
  });

  describe('a peek into the inbox', () => {
    const ALL = [[1, Number.MAX_SAFE_INTEGER]] as const;
    const PEEK = { kind: KIND, shards: [SHARD], ranges: ALL, limit: 99, withBodies: true };

    /** Sends the rows one by one. `from` excludes the rows of other tests, which share the ids. */
    async function filled(rows: readonly SentRow[]) {
      const { on, send, read } = await post();
      await send([newMessage('first', 'm')]);
      for (const row of rows) await send([row]);
      const [first] = (await read('first')).inbox;
      const from = [[(first?.id ?? 0) + 1, Number.MAX_SAFE_INTEGER]] as const;
      const peek = (changes: Partial<PeekQuery> = {}) =>
        on.peek({ ...PEEK, ranges: from, ...changes });
      return { on, peek, read };
    }

    test('returns the rows of the kind and the shards in id order, and only the ids of others', async () => {
      const { on, peek, read } = await filled([
        newMessage('z', 'one'),
        newMessage('far', 'two', { shard: 1 }),
        newMessage('any', 'three', { shard: -1 }),
        newMessage('z', 'four', { kind: 'others' }),
        newMessage('parked', 'five'),
      ]);
      await on.park(KIND, [{ shard: SHARD, key: 'parked' }]);
      const rows = await peek();
      expect(rows.map(({ key, body }) => [key, plain(body)])).toEqual([
        ['z', 'one'],
        [null, null],
        ['any', 'three'],
        [null, null],
        [null, null],
      ]);
      const [{ id, at } = {}] = (await read('z')).inbox;
      expect(rows[0]).toMatchObject({ id, at });
    });

    test('returns only the ranges, up to the limit, and bodies only if asked', async () => {
      const { peek } = await filled([...'abcdef'].map((key) => newMessage(key, 'm')));
      const [a = 0, , c = 0, , e = 0, f = 0] = (await peek()).map(({ id }) => id);
      const ranges = [
        [a, a],
        [c, e],
        [f + 1, f + 9],
      ] as const;
      const rows = await peek({ ranges, withBodies: false });
      expect(rows.map(({ key, body }) => `${key} ${body}`)).toEqual([
        'a null',
        'c null',
        'd null',
        'e null',
      ]);
      expect((await peek({ ranges, limit: 2 })).map(({ key }) => key)).toEqual(['a', 'c']);
      expect(await peek({ ranges: [] })).toEqual([]);
    });

    test('shows neither the keys nor the bodies of another cluster', async () => {
      await filled([newMessage('secret', 'm')]);
      const rows = await (await session()).peek({ ...PEEK, limit: 99_999 });
      expect(rows.filter(({ key, body }) => key !== null || body !== null)).toEqual([]);
    });

    test('ends the page with the row at which its bodies reach the limit on bytes', async () => {
      const half = 'x'.repeat(DURABLE.maxInboxBytes / 2);
      const { peek } = await filled([...'abc'].map((key) => newMessage(key, half)));
      expect((await peek()).map(({ key }) => key)).toEqual(['a', 'b']);
      expect(await peek({ withBodies: false })).toHaveLength(3);
    });
  });

  describe('dead letters', () => {
    test('a refused message leaves the inbox, and is kept intact until the cutoff of its own kind', async () => {
      const { on, read, write, send, bodies, refuse } = await post();
      await send([newMessage('a', 'early'), newMessage('b', 'late'), newMessage('b', 'stays')]);
      await refuse('a', 1_000);
      const id = (await read('b')).inbox[0]?.id ?? 0;
      const refused = [{ id, at: 2_000.5, reason: 'finished', error: 'a\0b\ud83d' }];
      await write('b', {
        refused,
        body: null,
        columns: newColumns({ born: null, since: 999 * HOUR_MS }),
      });
      expect([await bodies('a'), await bodies('b')]).toEqual([[], ['stays']]);
      const letters = async (limit: number) =>
        (await on.deadLetters(KIND, limit)).map((row) => ({ ...row, body: plain(row.body) }));
      const late = {
        key: 'b',
        id,
        at: 2_000,
        reason: 'finished',
        error: 'a\ufffdb\ufffd',
        body: 'late',
        event: null,
      };
      expect(await letters(1)).toEqual([late]);
      expect((await letters(9)).map(({ body }) => body)).toEqual(['late', 'early']);
      expect(await on.deadLetters('others', 9)).toEqual([]);
      expect(await on.clean(999 * HOUR_MS, undefined, [['others', 9_000]])).toBe(0);
      expect(await on.clean(0, undefined, [[KIND, 1_000]])).toBe(0);
      expect(await on.clean(0, undefined, [[KIND, 1_001]])).toBe(1);
      expect(await letters(9)).toEqual([late]);
    });

    test('are listed in pages, also those of one key', async () => {
      const { on, send, refuse } = await post();
      await send([newMessage('a', '1'), newMessage('b', '2'), newMessage('a', '3')]);
      await refuse('a', 1_000);
      await refuse('b', 2_000);
      const page = async (limit: number, filter: DeadLetterFilter) =>
        (await on.deadLetters(KIND, limit, filter)).map(({ body }) => plain(body));
      const [, after] = await on.deadLetters(KIND, 2);
      expect(await page(2, {})).toEqual(['2', '3']);
      expect(await page(2, { after })).toEqual(['1']);
      expect(await page(9, { key: 'a' })).toEqual(['3', '1']);
      expect(await page(9, { key: 'a', after })).toEqual(['1']);
    });

    test('are resent intact, once and in order, and keep the `once` key that a user gave', async () => {
      const { on, read, send, refuse } = await post();
      await send([newMessage('a', '1', { once: '=x' }), newMessage('a', '2', { once: 'old/1' })]);
      const row = { shard: -1, key: 'a', once: 'y', body: null, event: '{"type":"pay"}' };
      await on.unpack(KIND, 'far', { number: 1, rows: [row] });
      await refuse('a');
      const all = { kind: KIND, lastId: null, isResent: true };
      const { keys, lastId } = await on.takeDead(all);
      expect(keys).toEqual(['a', 'a', 'a']);
      expect(await on.deadLetters(KIND, 9)).toEqual([]);
      const { inbox } = await read('a');
      expect(
        inbox.map(({ once, body, event }) => [once, plain(body), JSON.parse(`${event}`)]),
      ).toEqual([
        ['=x', '1', null],
        [null, '2', null],
        ['y', null, { type: 'pay' }],
      ]);
      await refuse('a');
      expect((await on.takeDead({ ...all, lastId })).keys).toEqual([]);
    });

    test('a stored write removes the dead letters of its key whose `once` has run', async () => {
      const { on, life, read, write, send, refuse } = await post();
      await send([
        newMessage('a', '1', { once: '=x' }),
        newMessage('a', '2', { once: '=x' }),
        newMessage('a', '3', { once: '=z' }),
        newMessage('a', '4'),
        newMessage('b', '5', { once: '=x' }),
      ]);
      const rows = ['"ü', '=x'].map((once) => {
        return { shard: -1, key: 'a', once, body: null, event: JSON.stringify({ type: once }) };
      });
      await on.unpack(KIND, 'far', { number: 1, rows });
      await refuse('a');
      await refuse('b');
      const left = async () =>
        (await on.deadLetters(KIND, 9))
          .map(({ body, event }) => plain(body) ?? JSON.parse(`${event}`).type)
          .sort();
      const ranOnce = ['=x', '="ü'];
      expect(await on.write(newRecord(life, 'a', { was: newId(), ranOnce }))).toBe(false);
      expect(await left()).toHaveLength(7);
      await send([newMessage('a', '6', { once: '=x' })]);
      const refused = (await read('a')).inbox.map(({ id }) => refusal(id));
      await write('a', { ranOnce, refused });
      expect(await left()).toEqual(['3', '4', '5', '6', '=x']);
      const once = [{ id: '=x', print: '', answer: text('yes'), until: Date.now() + HOUR_MS }];
      expect(await on.write(newRecord(life, 'a', { was: newId(), ranOnce, once }))).toBe(false);
      expect(await left()).toHaveLength(5);
      await write('a', { ranOnce, once });
      expect(await left()).toEqual(['3', '4', '5', '=x']);
    });

    test('are discarded by their cursors or by their key', async () => {
      const { on, send, bodies, refuse } = await post();
      await send([newMessage('a', '1'), newMessage('b', '2'), newMessage('b', '3')]);
      await refuse('a');
      await refuse('b');
      const left = async () => (await on.deadLetters(KIND, 9)).map(({ body }) => plain(body));
      const places = (await on.deadLetters(KIND, 1)).map(({ at, id }) => ({ at, id }));
      const discard = { kind: KIND, lastId: null, isResent: false };
      expect((await on.takeDead({ ...discard, kind: 'others', places })).keys).toEqual([]);
      expect((await on.takeDead({ ...discard, places })).keys).toEqual(['b']);
      expect(await left()).toEqual(['2', '1']);
      expect((await on.takeDead({ ...discard, key: 'a' })).keys).toEqual(['a']);
      expect([await left(), await bodies('a'), await bodies('b')]).toEqual([['2'], [], []]);
    });

    test('a page of large dead letters ends early', async () => {
      const { on, send, refuse } = await post();
      const large = 'x'.repeat(DURABLE.maxInboxBytes / 2 + 1);
      for (const key of ['a', 'b']) {
        await send([newMessage(key, large)]);
        await refuse(key);
      }
      expect((await on.deadLetters(KIND, 9)).map(({ key }) => key)).toEqual(['b']);
      expect((await on.takeDead({ kind: KIND, lastId: null, isResent: false })).keys).toEqual([
        'a',
      ]);
    });

    test('a posted row is inserted once per call, even after it has left the inbox', async () => {
      const { on, bodies, refuse } = await post();
      const row = { ...newMessage('a', 'm'), callId: 'call 1', until: HOUR_MS };
      await Promise.all([on.post(row), on.post(row)]);
      await on.post({ ...row, callId: 'call 2' });
      expect(await bodies('a')).toEqual(['m', 'm']);
      await refuse('a');
      await on.post(row);
      expect(await bodies('a')).toEqual([]);
    });

    test('a long error is truncated, and a removed message gives no dead letter', async () => {
      const { on, read, write, send } = await post();
      await send([newMessage('a', 'm')]);
      const refused = (await read('a')).inbox.map(({ id }) => ({
        ...refusal(id),
        error: 'e'.repeat(MIB),
      }));
      await write('a', { refused: [...refused, ...refused] });
      await write('a', { refused });
      expect((await on.deadLetters(KIND, 9)).map(({ error }) => error.length)).toEqual([10_000]);
    });

    test('`clean` deletes at most 1,000 rows of each table in one call', async () => {
      const { on, life, write, send, refuse } = await post();
      await send(Array(1_100).fill(newMessage('a', 'm')));
      await refuse('a');
      await write('a', { once: answers(1_100) });
      await Promise.all(
        answers(1_100).map(({ id }) => on.write(newRecord(life, id, { body: null }))),
      );
      const now = 999 * HOUR_MS;
      const clean = () => on.clean(now, undefined, [[KIND, now]]);
      expect([await clean(), await clean(), await clean()]).toEqual([3_000, 300, 0]);
    });
  });

  describe('a write that erases an entity', () => {
    test('empties the receipts and removes the dead letters of all generations of a key', async () => {
      const { on, read, write, send, refuse } = await post();
      const answer = (id: string) => [{ id, print: 'p', answer: text('secret'), until: 9 }];
      await write('a', { once: answer('format 1'), columns: newColumns(FORMAT_1) });
      await write('a', { once: answer('earlier'), columns: newColumns({ born: 5 }) });
      await write('a', { once: answer('own') });
      await write('b', { once: answer('own') });
      await send([newMessage('a', 'earlier'), newMessage('b', 'neighbour')]);
      await refuse('a', 1, 5);
      await refuse('b', 2);
      await send([newMessage('a', 'own')]);
      await refuse('a', 3);
      await send([newMessage('a', 'waits')]);
      await write('a', { body: null, erases: BORN, once: answer('forget') });
      const { once, inbox } = await read('a', { once: ['format 1', 'earlier', 'own', 'forget'] });
      expect(once.map(({ id, print, answer }) => `${id} ${print}:${plain(answer)}`).sort()).toEqual(
        ['earlier p:', 'forget p:secret', 'format 1 p:', 'own p:'],
      );
      expect(inbox).toHaveLength(1);
      expect(plain((await read('b', { once: ['own'] })).once[0]?.answer)).toBe('secret');
      expect((await on.deadLetters(KIND, 9)).map(({ body }) => plain(body))).toEqual(['neighbour']);
    });

    test('leaves receipts beyond the first 1,000 to `clean`, which does not touch those of a re-created entity', async () => {
      const { on, read, write, send, refuse } = await post();
      await send(Array(1_200).fill(newMessage('a', 'm')));
      await refuse('a');
      await write('a', { once: answers(2_300) });
      const once = [...answers(2_300).map(({ id }) => id), 'next'];
      const left = async () => [
        (await read('a', { once })).once.filter(({ answer }) => answer.length > 0).length,
        (await on.deadLetters(KIND, 9_999)).length,
      ];
      await write('a', { body: null, erases: BORN });
      expect(await left()).toEqual([1_300, 0]);
      const next = [{ id: 'next', print: '', answer: text('1'), until: 9 }];
      await write('a', { once: next, columns: newColumns({ born: 6 }) });
      expect(await on.clean(0)).toBe(1_000);
      expect(await left()).toEqual([301, 0]);
      expect(await on.clean(0)).toBeLessThan(1_000);
      expect(await left()).toEqual([1, 0]);
      await on.clean(0);
      expect(await on.clean(0)).toBe(0);
    });
  });

  describe('the history in a store', () => {
    const PAGE = { kind: KIND, key: 'o', after: 0, since: 0, limit: 1_000, maxBytes: MIB };
    const steps = (first: number, count: number, body = 'step') =>
      Array.from({ length: count }, (_, n) => ({
        seq: first + n,
        at: first + n,
        body: text(body),
      }));
    const numbers = async (on: StoreSession, changes = {}) =>
      (await on.history({ ...PAGE, ...changes })).map(({ seq }) => seq);

    test('contains only the transitions of stored writes, and is read in pages', async () => {
      const { on, life, write } = await post();
      await write('o', { history: steps(1, 3) });
      await write('other', { history: steps(1, 9) });
      expect(await on.write(newRecord(life, 'o', { was: 7, history: steps(4, 9) }))).toBe(false);
      await write('o', { history: steps(3, 2, 'later') });
      const rows = await on.history(PAGE);
      expect(rows.map(({ seq, at, body }) => `${seq} ${at} ${plain(body)}`)).toEqual([
        '1 1 step',
        '2 2 step',
        '3 3 later',
        '4 4 later',
      ]);
      expect(await numbers(on, { after: 1, limit: 2 })).toEqual([2, 3]);
      expect(await numbers(on, { since: 3 })).toEqual([3, 4]);
      expect(await numbers(on, { maxBytes: 13 })).toEqual([1, 2, 3]);
      expect(await numbers(on, { maxBytes: 1 })).toEqual([1]);
      const down = { descending: true, after: Number.MAX_SAFE_INTEGER };
      expect(await numbers(on, { ...down, since: 2 })).toEqual([4, 3, 2]);
      expect(await numbers(on, { ...down, after: 4, limit: 2 })).toEqual([3, 2]);
      expect(await numbers(on, { ...down, maxBytes: 13 })).toEqual([4, 3]);
      expect(await numbers(on, { key: 'none' })).toEqual([]);
    });

    test('shows only the entries of a re-created entity, while `clean` removes those of the erased one', async () => {
      const { on, write } = await post();
      await write('o', { history: steps(1, 1_005) });
      await write('o', { body: null, erases: BORN });
      expect(await numbers(on)).toEqual([]);
      await write('o', { columns: newColumns({ born: 7 }), history: steps(1, 1) });
      expect(await numbers(on)).toEqual([1]);
      expect([await on.clean(0), await on.clean(0)]).toEqual([5, 0]);
      expect(await numbers(on)).toEqual([1]);
      await write('o');
      expect(await numbers(on)).toEqual([]);
    });

    test('loses all dead letters of a key as soon as the key is erased, but not those that come later', async () => {
      const { on, write, refuse } = await post();
      const send = (count: number) =>
        write('s', { sent: Array.from({ length: count }, () => newMessage('o', 'm')) });
      await send(1_005);
      await refuse('o', 5_000, 6);
      await write('o', { columns: newColumns({ born: 6 }), history: steps(1, 1_005) });
      await write('o', { body: null });
      await write('o', { body: null, erases: 0 });
      expect(await on.deadLetters(KIND, 100)).toEqual([]);
      await send(2);
      await refuse('o', 6_000, null);
      await on.clean(0);
      expect((await on.deadLetters(KIND, 100)).map(({ at }) => at)).toEqual([6_000, 6_000]);
    });

    test('loses the entries of earlier expired entities when their key is erased, but not those of the current entity', async () => {
      const { on, write } = await post();
      for (const born of [6, 8])
        await write('o', { columns: newColumns({ born }), history: steps(1, 1_005) });
      await write('o', { body: null });
      await write('o', { body: null, erases: 0 });
      await write('o', { columns: newColumns({ born: 7 }), history: steps(1, 2) });
      expect([await on.clean(0), await on.clean(0), await on.clean(0)]).toEqual([1_000, 10, 0]);
      expect(await numbers(on)).toEqual([1, 2]);
    });

    test('loses all entries of an entity with `erasesHistory`, however many, while its receipts and dead letters stay', async () => {
      const { on, read, write, send, refuse } = await post();
      const once = [{ id: 'pay', print: 'p', answer: text('paid'), until: 9 }];
      await write('other', { history: steps(1, 2) });
      await send([newMessage('o', 'm')]);
      await refuse('o', 5_000);
      await write('o', { history: steps(1, 1_005), once });
      await write('o', { body: null, erasesHistory: true });
      await write('o', { columns: newColumns({ born: 7 }), history: steps(1, 1) });
      expect([await on.clean(0), await on.clean(0)]).toEqual([5, 0]);
      expect([await numbers(on), await numbers(on, { key: 'other' })]).toEqual([[1], [1, 2]]);
      expect((await read('o', { once: ['pay'] })).once[0]?.answer).toHaveLength(4);
      expect(await on.deadLetters(KIND, 100)).toHaveLength(1);
      // The first generation would show any rows that it has left.
      await write('o');
      expect(await numbers(on)).toEqual([]);
    });

    test('loses old entries in batches, according to the latest retention of their kind', async () => {
      const { on, write } = await post();
      await write('o', { history: steps(1, 1_005) });
      await keepHistory(on, 'another kind', 1);
      expect(await on.clean(2_004)).toBe(0);
      await keepHistory(on, KIND, 5_000);
      expect(await on.clean(2_004)).toBe(0);
      await keepHistory(on, KIND, 1_000);
      expect([await on.clean(2_004), await on.clean(2_004)]).toEqual([1_000, 3]);
      expect(await numbers(on)).toEqual([1_004, 1_005]);
    });

    test('is counted by `clean`, which reports the expired transitions and dead letters of each kind', async () => {
      const { on, write, send, refuse } = await post();
      await write('o', { history: steps(1, 3) });
      await send([newMessage('o', 'a'), newMessage('o', 'b')]);
      await refuse('o', 1_000);
      await keepHistory(on, KIND, 1_000);
      const sums: Record<string, number> = {};
      const tally = (kind: string, data: string, count: number) => {
        sums[`${kind} ${data}`] = (sums[`${kind} ${data}`] ?? 0) + count;
      };
      await on.clean(2_000, tally, [[KIND, 2_000]]);
      expect(sums).toEqual({ 'orders history': 3, 'orders deadLetters': 2 });
    });

    test('has its retention replaced by compare-and-swap, together with the retention of its kind', async () => {
      const { on, write } = await post();
      await write('o', { history: steps(1, 3) });
      const rows = async () => (await on.readRetention([KIND, 'zöe'])).rows;
      const none = { kind: 'zöe', tag: 0, body: null, historyMs: null, oldestEntryAt: null };
      expect(await rows()).toEqual([{ ...none, kind: KIND, oldestEntryAt: 1 }, none]);
      const swap = (was: number, body: string, historyMs: number | null) =>
        on.swapRetention({ kind: KIND, was, body, historyMs });
      expect(await swap(0, '{"a":1}', 5_000)).toBe(true);
      expect(await swap(0, '{"a":2}', 1)).toBe(false);
      expect(await swap(1, '{"a":3}', null)).toBe(true);
      expect(await rows()).toEqual([
        { kind: KIND, tag: 2, body: '{"a":3}', historyMs: 5_000, oldestEntryAt: 1 },
        none,
      ]);
      expect(await store.retentionOf?.(cluster, KIND, systemClock)).toBe('{"a":3}');
      expect(await store.retentionOf?.(cluster, 'others', systemClock)).toBeNull();
      expect(await on.clean(5_002)).toBe(1);
    });

    test("has its retention read by `readRetention`, which also returns the store's time and the leases, including an ended one that still owns a shard", async () => {
      const on = await session();
      const [owner, idle, next] = [newId(), newId(), newId()];
      const serves = [{ kind: KIND, version: 1, forgetAfterMs: null }];
      for (const life of [owner, idle]) await on.join(life, 'a', serves, SHARDS);
      await on.claim(owner, [{ kind: KIND, shard: SHARD, epoch: 0 }]);
      await on.renew(owner);
      for (const life of [owner, idle]) await on.end(life, null);
      await on.join(next, 'b', [], SHARDS);
      const before = Date.now();
      const { now, leases } = await on.readRetention([]);
      expect(now).toBeGreaterThanOrEqual(before - 1);
      expect(now).toBeLessThanOrEqual(Date.now());
      expect(new Set(leases)).toEqual(
        new Set([
          { life: owner, beat: 1, serves, hasEnded: true },
          { life: next, beat: 0, serves: [], hasEnded: false },
        ]),
      );
    });

    test('is accompanied by a column that lists the feeds that have begun for the entity', async () => {
      const { read, write } = await post();
      await write('o', { columns: newColumns({ feeds: 'sales/search' }) });
      expect((await read('o')).columns?.feeds).toBe('sales/search');
      await write('o');
      expect((await read('o')).columns?.feeds).toBeUndefined();
    });
  });

  describe('messages between stores', () => {
    const bodiesIn = (batch: RelayBatch | null) => batch?.rows.map(({ body }) => plain(body));
    const batchOf = (number: number, body: string): RelayBatch => ({
      number,
      rows: [{ shard: SHARD, key: 'a', once: null, body: text(body), event: null }],
    });

    test('sessions on the same tables have the same id', async () => {
      const on = await session();
      expect(on.id).toMatch(/^\S{8,}$/);
      expect((await opened(cluster)).id).toBe(on.id);
    });

    test('`pack` returns the same batch until it is told that the batch has arrived', async () => {
      const { on, send, bodies } = await post();
      expect(await on.pack(KIND, null, 100)).toBeNull();
      await send([
        newMessage('a', '1', { once: 'x' }),
        newMessage('a', '2', { shard: -1 }),
        newMessage('a', 'stays', { kind: 'others' }),
      ]);
      await on.park(KIND, [{ shard: SHARD, key: 'a' }]);
      const first = await on.pack(KIND, null, 5_000);
      expect(first?.number).toBe(5_000);
      expect(first?.rows.map((row) => ({ ...row, body: plain(row.body) }))).toEqual([
        { shard: SHARD, key: 'a', once: 'x', body: '1', event: null },
        { shard: -1, key: 'a', once: null, body: '2', event: null },
      ]);
      expect(await bodies('a')).toEqual([]);
      expect(await on.waitingKinds()).toContainEqual({
        kind: KIND,
        isParked: false,
        isPacked: true,
      });
      await send([newMessage('a', '3')]);
      expect((await on.waitingKinds()).filter(({ kind }) => kind === KIND)).toEqual([
        { kind: KIND, isParked: false, isPacked: true },
      ]);
      for (const arrived of [null, 4_999]) {
        const again = await on.pack(KIND, arrived, 6_000);
        expect([again?.number, bodiesIn(again)]).toEqual([5_000, ['1', '2']]);
      }
      // The clock has gone back.
      const second = await on.pack(KIND, 5_000, 10);
      expect([second?.number, bodiesIn(second)]).toEqual([5_001, ['3']]);
      expect(bodiesIn(await on.pack(KIND, 5_000, 10))).toEqual(['3']);
      expect(await on.pack(KIND, 5_001, 10)).toBeNull();
      expect(await on.waitingKinds()).toEqual([{ kind: 'others', isParked: false }]);
      await send([newMessage('a', '4')]);
      expect((await on.pack(KIND, null, 10))?.number).toBeGreaterThan(5_001);
    });

    test('a batch has 500 messages and a MiB at most, or one message', async () => {
      const { on, send } = await post();
      const sizes = [...Array(501).fill(1), MIB - 1, 2 * MIB, 1];
      await send(sizes.map((size) => newMessage('a', '', { body: new Uint8Array(size) })));
      const lengths: unknown[] = [];
      let arrived: number | null = null;
      for (let round = 0; round < 5; round += 1) {
        const batch: RelayBatch | null = await on.pack(KIND, arrived, 1);
        lengths.push(batch?.rows.length);
        arrived = batch?.number ?? null;
      }
      expect(lengths).toEqual([500, 2, 1, 1, undefined]);
    });

    test.each([
      ['early keys', () => 'a'],
      ['ever later keys', (round: number) => `z${round}`],
    ])('a continuous stream of messages to %s does not starve another key', async (_, keyOf) => {
      const { on, send } = await post();
      const large = (key: string) => newMessage(key, '', { body: new Uint8Array(MIB) });
      const keys: string[] = [];
      let arrived: number | null = null;
      for (let round = 0; round < 6; round += 1) {
        await send([...(round === 1 ? [large('m')] : []), large(keyOf(round))]);
        const batch: RelayBatch | null = await on.pack(KIND, arrived, 1);
        keys.push(...(batch?.rows.map(({ key }) => key) ?? []));
        arrived = batch?.number ?? null;
      }
      expect(keys).toHaveLength(6);
      expect(keys.slice(0, 3)).toContain('m');
    });

    test('two nodes that pack and unpack at once duplicate nothing', async () => {
      const { on, send, bodies } = await post();
      const other = await opened(cluster);
      for (let round = 1; round <= 10; round += 1) {
        await send([newMessage('a', `${round}`, { kind: 'others' })]);
        const relay = async (node: StoreSession) => {
          const batch = await node.pack('others', round - 1, round);
          if (batch !== null) await node.unpack(KIND, 'far', batch);
        };
        await Promise.all([relay(on), relay(other)]);
      }
      expect((await bodies('a')).join(' ')).toBe('1 2 3 4 5 6 7 8 9 10');
    });

    test('`unpack` applies a batch once, and ignores it after a later batch from the same store', async () => {
      const { on, bodies } = await post();
      await on.unpack(KIND, 'far', batchOf(5, '1'));
      await on.unpack(KIND, 'far', batchOf(5, 'again'));
      await on.unpack(KIND, 'far', batchOf(9, '2'));
      await on.unpack(KIND, 'far', batchOf(7, 'late'));
      await on.unpack(KIND, 'farther', batchOf(1, '3'));
      await on.unpack('others', 'far', batchOf(1, '4'));
      expect(await bodies('a')).toEqual(['1', '2', '3']);
      expect(await bodies('a', { kind: 'others' })).toEqual(['4']);
    });

    test('an event from plain SQL is read, relayed and refused as JSON', async () => {
      const { on, read, refuse } = await post();
      const event = { type: 'pay', note: 'ü "😀"' };
      const row = { shard: -1, key: 'a', once: 'x', body: null, event: JSON.stringify(event) };
      await on.unpack('others', 'far', { number: 1, rows: [row] });
      const batch = await on.pack('others', null, 1);
      if (batch !== null) await on.unpack(KIND, 'far', batch);
      const { inbox } = await read('a');
      await refuse('a');
      const rows = [...inbox, ...(await on.deadLetters(KIND, 9))];
      expect(rows.map((each) => [each.body, JSON.parse(each.event ?? '')])).toEqual([
        [null, event],
        [null, event],
      ]);
    });
  });

  describe('strings', () => {
    test('unusual strings come back unchanged', async () => {
      const on = await session();
      const life = await owner(on);
      const keys = ['', ' ', 'NULL', '{a,"b"}', "it's", '\\x00', 'ü', '中', '😀', 'a\nb', '%_'];
      for (const key of keys) {
        const columns = newColumns({ state: key, halted: key });
        expect(await on.write(newRecord(life, key, { columns }))).toBe(true);
      }
      const rows = await listByFind(on, { kind: KIND, limit: 99 });
      const inOrder = ['', ' ', '%_', 'NULL', '\\x00', 'a\nb', "it's", '{a,"b"}', 'ü', '中', '😀'];
      expect(rows.map(({ key }) => key)).toEqual(inOrder);
      expect(rows.map(({ state }) => state)).toEqual(inOrder);
      expect(rows.map(({ halted }) => halted)).toEqual(inOrder);
    });

    const state = (name: string) => newColumns({ state: name });
    const answer = { print: '', answer: text(''), until: 1 };
    test.each<[string, Partial<WriteRequest>]>([
      ['key', { key: 'a\0b' }],
      ['key', { key: 'half \ud83d' }],
      ['key', { key: 'x'.repeat(1_025) }],
      ['kind', { kind: 'a\0b' }],
      ['state', { columns: state('\0') }],
      ['id of once', { once: [{ ...answer, id: '\udc00' }] }],
      ['key', { sent: [newMessage('', 'm')] }],
      ['key', { sent: [newMessage('a\0b', 'm')] }],
      ['kind', { sent: [newMessage('a', 'm', { kind: 'x'.repeat(256) })] }],
      ['id of once', { sent: [newMessage('a', 'm', { once: 'half \ud83d' })] }],
    ])(
      'a write with a %s that no store can hold is refused without affecting the others in its batch',
      async (field, changes) => {
        const on = await session();
        const life = await owner(on);
        const [good, bad, another] = await Promise.allSettled([
          on.write(newRecord(life, 'good')),
          on.write(newRecord(life, 'bad', changes)),
          on.write(newRecord(life, 'another')),
        ]);
        expect([good, another]).toEqual(Array(2).fill({ status: 'fulfilled', value: true }));
        expect(bad).toMatchObject({ reason: { code: 'UNSTORABLE_TEXT', field } });
        expect(await listByFind(on, { kind: KIND, limit: 9 })).toHaveLength(2);
      },
    );

    test('a record can have the longest allowed cluster name, kind, key and `once` id all together', async () => {
      const on = await opened(noise(255));
      const life = newId();
      const kind = noise(255);
      await on.join(life, 'a', [{ kind, version: 1 }], 1);
      await on.claim(life, await on.shards());
      const once = [{ ...answer, id: noise(1_024) }];
      // Lists have only a prefix of a longer state.
      for (const state of [noise(2_000), noise(9_000)]) {
        const columns = newColumns({ state, halted: noise(9_000) });
        const request = newRecord(life, noise(1_024), { kind, shard: 0, once, columns });
        expect(await on.write(request)).toBe(true);
      }
      // Callers put a one-character prefix before the id that the user gives.
      const message = newMessage(noise(1_024), 'm', { kind, shard: 0, once: noise(1_025) });
      expect(await on.write(newRecord(life, 'a', { kind, shard: 0, sent: [message] }))).toBe(true);
      const name = { kind, shard: 0 };
      const { inbox } = await on.read(load(life, message.key, { ...name, inbox: 1 }));
      expect(inbox.map((row) => row.once)).toEqual([message.once]);
      const refused = inbox.map(({ id }) => refusal(id));
      expect(await on.write(newRecord(life, message.key, { ...name, refused }))).toBe(true);
    });

    test('every method refuses a string that no store can hold', async () => {
      const on = await session();
      const bad = 'a\0b';
      const place = { shard: 0, key: bad };
      const after = { ...place, kind: KIND, due: 1, isUnreadable: false };
      const outcomes = await Promise.allSettled([
        on.due([{ kind: KIND, shard: 0 }], 9, 9, after),
        on.waiting({ kind: KIND, isParked: false, shards: [0], after: place, limit: 9 }),
        on.park(KIND, [place]),
        on.pack(bad, null, 1),
        on.unpack(KIND, 'far', {
          number: 1,
          rows: [{ ...place, once: null, body: text('m'), event: null }],
        }),
        on.deadLetters(bad, 9),
      ]);
      expect(outcomes).toMatchObject(Array(6).fill({ reason: { code: 'UNSTORABLE_TEXT' } }));
    });

    test('the error of a halt is stored even if it has a NUL or half a surrogate pair, which are replaced', async () => {
      const on = await session();
      const life = await owner(on);
      const columns = newColumns({ halted: 'a\0b\ud83d' });
      await on.write(newRecord(life, 'a', { columns }));
      const [row] = await listByFind(on, { kind: KIND, limit: 9 });
      expect(row?.halted).toBe('a\ufffdb\ufffd');
    });
  });

  describe('lists', () => {
    test('due entities come in order, from the requested shards', async () => {
      const on = await session();
      const life = await owner(on);
      const add = (key: string, due: number | null, shard = SHARD) =>
        on.write(newRecord(life, key, { due, shard }));
      await add('never', null);
      await add('third', 300);
      await add('first', 99.5, 1);
      await add('second', 200);
      await add('late', 400);
      await add('elsewhere', 100, 2);
      const shards = [
        { kind: KIND, shard: SHARD },
        { kind: KIND, shard: 1 },
      ];
      expect(await on.due(shards, 400, 9)).toEqual([
        { kind: KIND, key: 'first', shard: 1, due: 100, isUnreadable: false },
        { kind: KIND, key: 'second', shard: SHARD, due: 200, isUnreadable: false },
        { kind: KIND, key: 'third', shard: SHARD, due: 300, isUnreadable: false },
      ]);
      expect(await on.due(shards, 400, 1)).toHaveLength(1);
      expect(await on.due([], 400, 9)).toEqual([]);
    });

    test('entities with the same due time are paged in one order, each once', async () => {
      const on = await session();
      const life = newId();
      await on.join(
        life,
        'a',
        [
          { kind: 'a', version: 1 },
          { kind: 'b', version: 1 },
        ],
        2,
      );
      const shards = await on.claim(life, await on.shards());
      const rows = [
        ['b', 'z', 0, 4],
        ['a', 'B', 1, 5],
        ['a', 'a', 0, 5],
        ['a', '\uffff', 1, 5],
        ['a', '😀', 0, 5],
        ['b', 'A', 1, 5],
        ['b', 'a', 1, 5],
        ['a', 'A', 0, 6],
      ] as const;
      for (const [kind, key, shard, due] of [...rows].reverse()) {
        const columns = newColumns({ status: due === 6 ? 'unreadable' : 'active' });
        await on.write(newRecord(life, key, { kind, shard, due, columns }));
      }
      const all = await on.due(shards, 9, 99);
      expect(all.map(({ due }) => due)).toEqual([4, 5, 5, 5, 5, 5, 5, 6]);
      const names = all.map(({ kind, key, shard, due }) => [kind, key, shard, due]);
      expect(names).toEqual(expect.arrayContaining([...rows]));
      for (const limit of [1, 3]) {
        const found: DueEntity[] = [];
        for (let page = 0; page < 9; page += 1)
          found.push(...(await on.due(shards, 9, limit, found.at(-1))));
        expect(found).toEqual(all);
        expect(found.filter(({ isUnreadable }) => isUnreadable).map(({ due }) => due)).toEqual([6]);
      }
    });

    test('an entity is due at the time of its latest write only', async () => {
      const { on, write } = await post();
      const times = async () =>
        (await on.due([{ kind: KIND, shard: SHARD }], 99, 9)).map(({ due }) => due);
      await write('a', { due: 5 });
      await write('a', { due: 7 });
      expect(await times()).toEqual([7]);
      await write('a', { due: null });
      expect(await times()).toEqual([]);
    });

    const fill = async (on: StoreSession) => {
      const life = await owner(on);
      const add = (key: string, state: string, since: number, halted: string | null = null) =>
        on.write(
          newRecord(life, key, {
            due: 7,
            columns: newColumns({ state, since, version: 2, halted }),
          }),
        );
      await add('c', 'open', 5);
      await add('a', 'open', 5, 'no stock');
      await add('b', 'paid', 3);
      await add('d', 'open', 4);
      await add('e', 'sent', 9);
      await on.write(newRecord(life, 'gone', { body: null }));
    };
    const keysIn = (rows: readonly { readonly key: string }[]) =>
      rows.map(({ key }) => key).join('');

    test('entities are listed page by page, the oldest first', async () => {
      const on = await session();
      await fill(on);
      const query = { kind: KIND, states: ['open', 'paid'], limit: 3 };
      const first = await listByFind(on, query);
      expect(first).toEqual([
        { key: 'b', state: 'paid', since: 3, due: 7, version: 2, halted: null },
        { key: 'd', state: 'open', since: 4, due: 7, version: 2, halted: null },
        { key: 'a', state: 'open', since: 5, due: 7, version: 2, halted: 'no stock' },
      ]);
      const [, , last] = first;
      expect(keysIn(await listByFind(on, { ...query, ...(last && { after: last }) }))).toBe('c');
      const all = { kind: KIND, limit: 9 };
      expect(keysIn(await listByFind(on, all))).toBe('bdace');
      expect(keysIn(await listByFind(on, { ...all, ...(last && { after: last }) }))).toBe('ce');
      expect(await listByFind(on, { ...all, kind: 'others' })).toEqual([]);
      expect(await listByFind(on, { ...all, states: [] })).toEqual([]);
      expect(keysIn(await listByFind(on, { ...all, except: [] }))).toBe('bdace');
      expect(keysIn(await listByFind(on, { ...all, except: ['open', 'other'] }))).toBe('be');
    });

    test('lists filter by age, by a part of the key, or by halted status', async () => {
      const on = await session();
      await fill(on);
      for (const states of [{}, { states: ['open', 'paid', 'sent'] }, { except: [] }]) {
        const query = { kind: KIND, limit: 9, ...states };
        expect(keysIn(await listByFind(on, { ...query, before: 4.5 }))).toBe('bd');
        expect(keysIn(await listByFind(on, { ...query, before: 3 }))).toBe('');
        expect(keysIn(await listByFind(on, { ...query, text: 'e' }))).toBe('e');
        expect(keysIn(await listByFind(on, { ...query, text: '%' }))).toBe('');
        expect(keysIn(await listByFind(on, { ...query, isHalted: true }))).toBe('a');
      }
    });

    test('`states` lists the states of a kind without counting its entities', async () => {
      const on = await session();
      await fill(on);
      const living = (await on.states(KIND)).filter((state) => state !== 'forgotten');
      expect(living.sort()).toEqual(['open', 'paid', 'sent']);
      expect(await on.states('others')).toEqual([]);
    });

    test('entities are counted by state, with the time of the oldest', async () => {
      const on = await session();
      await fill(on);
      const { states, halted } = await on.count(KIND);
      expect([...states].sort((a, b) => (a.state < b.state ? -1 : 1))).toEqual([
        { state: 'open', count: 3, since: 4 },
        { state: 'paid', count: 1, since: 3 },
        { state: 'sent', count: 1, since: 9 },
      ]);
      expect(halted).toBe(1);
      expect(await on.count('others')).toEqual({ states: [], halted: 0 });
    });
  });

  describe('the statistics of a kind', () => {
    const asked = {
      kind: KIND,
      dueBefore: 100,
      sentBefore: 0,
      maxRows: 99,
      maxMessages: 99,
      maxGroups: 9,
    };
    const fill = async () => {
      const { on, write, read } = await post();
      const add = (key: string, due: number | null, changes: Partial<RecordColumns> = {}) =>
        write(key, { due, columns: newColumns(changes) });
      await add('h2', null, { halted: '503', status: 'halted', since: 1 });
      await add('h1', null, { halted: '503', ...FORMAT_1, since: 2 });
      await add('u', 5, { halted: '503', status: 'unreadable', since: 3, version: 2 });
      await add('late', 50, { version: 2 });
      await add('later', 40, { ...FORMAT_1, version: 3 });
      await add('busy', 1, { version: 3 });
      await add('planned', 100, { version: 3 });
      await add('over', 30, { status: 'done', version: 3 });
      await add('young', null, { since: 2_000, version: 3 });
      await write('gone', { body: null, sent: [newMessage('gone', 'x')] });
      const refused = (await read('gone')).inbox.map(({ id }) => refusal(id));
      await write('gone', { body: null, refused, columns: newColumns({ state: 'forgotten' }) });
      return on;
    };

    test('count the halted, unreadable and late entities, and the dead letters', async () => {
      const on = await fill();
      expect(await on.trouble(asked)).toEqual({
        halted: 2,
        unreadable: 1,
        groups: [
          { halted: '503', isUnreadable: false, count: 2, key: 'h1' },
          { halted: '503', isUnreadable: true, count: 1, key: 'u' },
        ],
        deadLetters: 1,
        late: 2,
        lateSince: 40,
      });
      const none = { halted: 0, unreadable: 0, deadLetters: 0, late: 0, lateSince: null };
      expect(await on.trouble({ ...asked, kind: 'others' })).toEqual({ ...none, groups: [] });
    });

    test('count each key with a late message once, unless its entity is halted', async () => {
      const { on, read, write, send } = await post();
      await write('halted', { columns: newColumns({ halted: '503', status: 'halted' }) });
      await write('retried');
      await write('both', { due: 50 });
      await send(['halted', 'retried', 'both', 'new', 'new'].map((key) => newMessage(key, 'm')));
      await send([newMessage('far', 'm', { kind: 'others' })]);
      await on.park(
        KIND,
        ['halted', 'retried'].map((key) => ({ shard: SHARD, key })),
      );
      const at = (await read('halted')).inbox[0]?.at ?? 0;
      const late = async (changes: Partial<typeof asked>) =>
        (await on.trouble({ ...asked, ...changes })).late;
      const sentBefore = at + HOUR_MS;
      expect(await late({ sentBefore: at })).toBe(1);
      expect(await late({ sentBefore })).toBe(3);
      expect(await late({ sentBefore, maxRows: 2 })).toBe(2);
      expect(await late({ sentBefore, dueBefore: 0, maxMessages: 3 })).toBe(2);
      expect(await late({ sentBefore, dueBefore: 0, maxMessages: 2 })).toBe(2);
      const { lateSince } = await on.trouble({ ...asked, sentBefore, dueBefore: 0 });
      expect(lateSince).toBeGreaterThanOrEqual(at);
      expect(lateSince).toBeLessThan(sentBefore);
    });

    test('stop at `maxRows` and `maxGroups`', async () => {
      const on = await fill();
      const oldest = { halted: 2, groups: [{ count: 1, key: 'h2' }], late: 1 };
      expect(await on.trouble({ ...asked, maxRows: 1 })).toMatchObject(oldest);
      expect((await on.trouble({ ...asked, maxGroups: 1 })).groups).toMatchObject([{ count: 2 }]);
    });

    test('count the entities that have stayed too long in a state, and report when `maxRows` has cut the count short', async () => {
      const on = await fill();
      const query = { kind: KIND, states: ['open', 'x'], before: 2_000, maxRows: 99 };
      expect(await on.stays(query)).toEqual({ count: 4, isCut: false });
      const cut = { ...query, maxRows: 3 };
      expect(await on.stays(cut)).toEqual({ count: 0, isCut: true });
    });

    test('count the records of older versions page by page', async () => {
      const on = await fill();
      const query = { kind: KIND, version: 3, maxRows: 6 };
      const first = await on.versions({ ...query, after: '' });
      const second = await on.versions({ ...query, after: first.next ?? '' });
      expect([first.older, second]).toEqual([3, { older: 1, next: null }]);
    });
  });

  test('a closed session finishes its statements, and refuses new ones', async () => {
    const on = await session();
    const life = await owner(on);
    const written = on.write(newRecord(life, 'a'));
    await Promise.all([written, on.close()]);
    expect(await written).toBe(true);
    const closed = { code: 'STORE_FAILED', reason: 'closed', outcome: 'undone' };
    await expect(on.read(load(life, 'a'))).rejects.toMatchObject(closed);
    await expect(on.renew(life)).rejects.toMatchObject(closed);
  });
}

/** A database cannot compress such strings. */
function noise(length: number): string {
  return Buffer.from(systemRandom.bytes(length)).toString('base64url').slice(0, length);
}

function refusal(id: number, at = 5_000) {
  return { id, at, reason: 'threw', error: 'no stock' };
}

function answers(length: number) {
  return Array.from({ length }, (_, id) => ({
    id: `${id}`,
    print: '',
    answer: text('1'),
    until: 9,
  }));
}

/** The keys of all pages. */
async function waitingKeys(
  on: StoreSession,
  changes: Partial<WaitingQuery> = {},
): Promise<Omit<WaitingPage['keys'][number], 'id'>[]> {
  const found: Omit<WaitingPage['keys'][number], 'id'>[] = [];
  let after: InboxPosition | null = null;
  for (let page = 0; page < 99; page += 1) {
    const { keys, next }: WaitingPage = await on.waiting({ ...POLL, ...changes, after });
    found.push(...keys.map(({ id: _, ...rest }) => rest));
    if (next === null) return found;
    after = next;
  }
  throw new Error('The pages have no end');
}
