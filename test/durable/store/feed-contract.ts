/** The tests that every store must pass for feeds. */
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  type EntityStore,
  randomId,
  type StoreSession,
  type WriteRequest,
} from '../../../src/durable/store/entity-store.ts';
import type { WaitingEntry } from '../../../src/durable/store/feed-session.ts';
import { MemoryStore } from '../../../src/durable/store/memory/memory-store.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { systemRandom } from '../../../src/system/random.ts';

const QUEUE = 'orders/invoices';
const LIFE = 7;
const NO_STEP: WaitingEntry = { key: 'none', id: 0, note: null };

const plain = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();

export function feedContract(
  storeOf: () => EntityStore,
  newRecord: (life: number, key: string, changes: Partial<WriteRequest>) => WriteRequest,
): void {
  /**
   * Creates a new cluster with an application table, and queues the given transitions, each written
   * as `key:text`.
   */
  async function withSteps(...given: readonly string[]) {
    const store = storeOf();
    const cluster = `${randomId(systemRandom)}`;
    const table = `fed${cluster}`;
    const open = async () => {
      const session = await store.open(cluster, systemClock);
      onTestFinished(() => session.close());
      return session;
    };
    const session = await open();
    await session.join(LIFE, 'a', [{ kind: 'orders', version: 1 }], 4);
    await session.claim(LIFE, await session.shards());
    const add = async (kind: string, steps: readonly string[]) => {
      const sent = steps.map((step) => {
        const [key = '', body = ''] = step.split(':');
        return { kind, key, shard: 1, once: null, body: Buffer.from(body) };
      });
      await session.write(newRecord(LIFE, `${randomId(systemRandom)}`, { sent }));
    };
    await add(QUEUE, given);
    const begin = async (on: StoreSession = session) => {
      const tx = await on.beginFeed(QUEUE, 10_000);
      onTestFinished(() => tx.abandon());
      const write = (text: string) => tx.query(`insert into ${table} values ($1)`, [text]);
      return Object.assign(tx, { write });
    };
    const sql = async (text: string) => {
      const tx = await begin();
      const { rows } = await tx.query(text);
      await tx.commit();
      return rows;
    };
    const seen: unknown[] = [];
    const isMemory = store instanceof MemoryStore;
    if (isMemory) onTestFinished(store.onCommit(({ values }) => seen.push(...values)));
    else await sql(`create table ${table} (text text)`);
    const written = async () =>
      isMemory ? seen : (await sql(`select text from ${table} order by 1`)).map(({ text }) => text);
    const steps = (...keys: readonly string[]) => session.firstSteps(QUEUE, keys, 10);
    return { session, open, add, begin, written, steps };
  }

  describe('the transitions of a feed', () => {
    test('are listed in the order of the given keys, a few of each', async () => {
      const { session, add } = await withSteps('a:1', "b'\\é:2", 'a:3', 'a:4', 'c:5');
      await add('orders/other', ['a:6']);
      const steps = await session.firstSteps(QUEUE, ["b'\\é", 'none', 'a'], 2);
      expect(steps.map(({ key, note }) => [key, note])).toEqual([
        ["b'\\é", null],
        ['a', null],
        ['a', null],
      ]);
      const tx = await session.beginFeed(QUEUE, 10_000);
      const bodies = [];
      for (const step of steps) bodies.push(plain(await tx.take(step)));
      await tx.abandon();
      expect(bodies).toEqual(['2', '1', '3']);
    });

    test('are not queued by a write that is refused', async () => {
      const { session, steps } = await withSteps('a:1');
      const sent = [{ kind: QUEUE, key: 'b', shard: 1, once: null, body: Buffer.from('2') }];
      expect(await session.write(newRecord(LIFE, 'b', { sent, was: 5 }))).toBe(false);
      expect((await steps('a', 'b')).map(({ key }) => key)).toEqual(['a']);
    });

    test('are removed together with the writes of their handler, or not at all', async () => {
      const { begin, steps, written } = await withSteps('a:1');
      const [step = NO_STEP] = await steps('a');
      const undone = await begin();
      await undone.take(step);
      await undone.write('undone');
      await undone.abandon();
      expect(await steps('a')).toEqual([step]);
      const done = await begin();
      expect(plain(await done.take(step))).toBe('1');
      await done.write('done');
      await done.commit();
      expect([await steps('a'), await written()]).toEqual([[], ['done']]);
    });

    test('can be put back with a note about the failure, without rolling back the others in the transaction', async () => {
      const { session, begin, steps, written } = await withSteps('a:1', 'b:2', 'c:3');
      const waiting = await steps('a', 'b', 'c');
      const tx = await begin();
      for (const step of waiting) {
        await tx.take(step);
        await tx.write(step.key);
        if (step.key === 'b') await tx.putBack(step, '1 5000');
      }
      await tx.commit();
      expect(await written()).toEqual(['a', 'c']);
      expect(await steps('a', 'b', 'c')).toMatchObject([{ key: 'b', note: '1 5000' }]);
      expect(await session.waitingKinds()).toEqual([{ kind: QUEUE, isParked: true }]);
    });

    test('are removed once taken, even if the handler writes nothing, but stay if they were only named as upcoming or were put back', async () => {
      const { begin, steps, written } = await withSteps('a:1', 'b:2', 'c:3', 'd:4', 'e:5');
      const waiting = await steps(...'abcde');
      const tx = await begin();
      for (const [at, step] of waiting.slice(0, 4).entries()) {
        await tx.take(step, waiting.slice(at + 1));
        if (step.key === 'b') await tx.write('b');
        if (step.key === 'c') await tx.putBack(step, '1 5000');
      }
      await tx.commit();
      expect(await written()).toEqual(['b']);
      expect(await steps(...'abcde')).toMatchObject([
        { key: 'c', note: '1 5000' },
        { key: 'e', note: null },
      ]);
    });

    test('go to only one of two competing consumers', async () => {
      const { open, begin, steps, written } = await withSteps('a:1');
      const [step = NO_STEP] = await steps('a');
      const consume = async (session: StoreSession) => {
        const tx = await begin(session);
        if (await tx.take(step)) await tx.write('taken');
        await tx.commit();
      };
      await Promise.all([await open(), await open()].map(consume));
      expect(await written()).toEqual(['taken']);
    });

    test('cannot be taken with the key of another entity', async () => {
      const { begin, steps } = await withSteps('a:1');
      const [step = NO_STEP] = await steps('a');
      const tx = await begin();
      expect(await tx.take({ ...step, key: 'b' })).toBeNull();
      await tx.commit();
      expect(await steps('a')).toEqual([step]);
    });

    test('are counted by feed, with the entities that are blocked', async () => {
      const { session, add, begin, steps } = await withSteps('a:1', 'a:2', 'b:3');
      await add('orders/old', ['a:4']);
      await add('orders', ['a:a message']);
      const [step = NO_STEP] = await steps('a');
      const tx = await begin();
      await tx.take(step);
      await tx.putBack(step, '1 5000');
      await tx.commit();
      await session.park(QUEUE, [{ shard: 1, key: 'a' }]);
      const lag = async () => (await session.feedLag()).toSorted((x, y) => y.waiting - x.waiting);
      expect(await lag()).toMatchObject([
        { kind: 'orders', feed: 'invoices', waiting: 3, heldUp: 1 },
        { kind: 'orders', feed: 'old', waiting: 1, heldUp: 0 },
      ]);
      await expect.poll(async () => (await lag())[0]?.oldestMs).toBeGreaterThan(20);
      expect((await lag())[0]?.oldestMs).toBeLessThan(120_000);
    });

    test('end for all entities when `endFeed` removes the feed from their `feeds` column', async () => {
      const { session } = await withSteps();
      const lists = ['old', 'a/old', 'old/a', 'a/old/b', 'older/bold', undefined];
      const records = Array.from({ length: 210 }, (_, n) => {
        const record = newRecord(LIFE, `k${n}`, {});
        return { ...record, columns: { ...record.columns, feeds: lists[n % 6] } };
      });
      await Promise.all(records.map((record) => session.write(record)));
      let after: string | null = '';
      while (after !== null) after = await session.endFeed('orders', 'old', after, 5);
      const found = await Promise.all(records.map((each) => session.read({ ...each, once: [] })));
      expect(new Set(found.map(({ tag, columns }) => `${columns?.feeds} ${tag === 5}`))).toEqual(
        new Set(['undefined true', 'a true', 'a/b true', 'older/bold false', 'undefined false']),
      );
    });

    test('are dropped in batches, and other feeds keep theirs', async () => {
      const many = Array.from({ length: 1_001 }, (_, n) => `k${n % 7}:${n}`);
      const { session, add } = await withSteps(...many);
      await add('orders/invoices2', ['a:1']);
      const drop = () => session.dropSteps(QUEUE);
      expect([await drop(), await drop(), await drop()]).toEqual([1_000, 1, 0]);
      expect(await session.feedLag()).toMatchObject([{ feed: 'invoices2', waiting: 1 }]);
    });
  });
}
