import { describe, expect, test } from 'vitest';
import { BatchQueue } from '../../../src/durable/store/batch-queue.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

interface Batch {
  readonly items: readonly string[];
  readonly answer: () => void;
  readonly fail: (error: unknown) => void;
}

/** A queue whose statements the test answers; the answer to an item is the item. */
function newQueue(width = 1, bytes = 0, earlyBatch?: number) {
  const clock = new TestClock();
  const batches: Batch[] = [];
  const queue = new BatchQueue<string, string>({
    store: 'test',
    clock,
    concurrency: width,
    maxBatch: 500,
    ...(earlyBatch !== undefined && { earlyBatch }),
    bytesOf: (item) => (item.startsWith('large') ? 20_000_000 : bytes),
    rowsOf: (item) => Number(/(\d+) rows/.exec(item)?.[1] ?? 0),
    run: (items) =>
      new Promise((resolve, reject) => {
        batches.push({ items, answer: () => resolve(items), fail: reject });
      }),
  });
  return { clock, batches, queue };
}

/** Runs the callbacks of promises, and then one tick of the event loop. */
async function nextTurn(clock: TestClock) {
  await new Promise((resolve) => setImmediate(resolve));
  clock.advance(0);
}

const outcome = (reason: string, kind = 'undone') => ({
  status: 'rejected',
  reason: expect.objectContaining({ reason, outcome: kind }),
});

describe('a batch queue', () => {
  test('batches the items of one tick, and sends later ones with the next statement', async () => {
    const { clock, batches, queue } = newQueue();
    const first = Promise.all([queue.add('a'), queue.add('b')]);
    clock.settle();
    const later = queue.add('c');
    clock.settle();
    expect(batches.map(({ items }) => items)).toEqual([['a', 'b']]);
    batches[0]?.answer();
    expect(await first).toEqual(['a', 'b']);
    await nextTurn(clock);
    batches[1]?.answer();
    expect(await later).toBe('c');
  });

  test('has at most `concurrency` statements in flight', async () => {
    const { clock, batches, queue } = newQueue(2);
    for (const item of ['a', 'b', 'c']) {
      void queue.add(item);
      clock.advance(0);
    }
    expect(batches.map(({ items }) => items)).toEqual([['a'], ['b']]);
  });

  test('sends at once while idle, and otherwise collects items for one tick', () => {
    const { clock, batches, queue } = newQueue(2);
    for (const item of ['a', 'b', 'c']) {
      void queue.add(item);
      clock.settle();
    }
    expect(batches.map(({ items }) => items)).toEqual([['a']]);
    clock.advance(0);
    expect(batches.map(({ items }) => items)).toEqual([['a'], ['b', 'c']]);
  });

  test('sends a batch before the end of the tick once it has `earlyBatch` items, if a connection is free', async () => {
    const { clock, batches, queue } = newQueue(2, 0, 3);
    const sizes = () => batches.map(({ items }) => items.length);
    for (let index = 0; index < 8; index += 1) void queue.add(`${index}`);
    expect(sizes()).toEqual([3, 3]);
    clock.settle();
    expect(sizes()).toEqual([3, 3]);
    batches[0]?.answer();
    await nextTurn(clock);
    expect(sizes()).toEqual([3, 3, 2]);
  });

  test('puts at most 500 items and 8 MB into a statement', () => {
    const many = newQueue(3);
    for (let index = 0; index < 1_100; index += 1) void many.queue.add(`${index}`);
    many.clock.settle();
    expect(many.batches.map(({ items }) => items.length)).toEqual([500, 500, 100]);
    const large = newQueue(3, 1_000_000);
    for (let index = 0; index < 17; index += 1) void large.queue.add('x');
    large.clock.settle();
    expect(large.batches.map(({ items }) => items.length)).toEqual([8, 8, 1]);
  });

  test('puts at most 10,000 rows into a statement, and sends an item with more than 2,000 rows alone', () => {
    const { clock, batches, queue } = newQueue(3);
    for (const rows of [2_000, 2_001, 2_000, 2_000, 2_000, 2_000, 1])
      void queue.add(`${rows} rows`);
    clock.settle();
    expect(batches.map(({ items }) => items.length)).toEqual([1, 5, 1]);
    expect(batches[0]?.items).toEqual(['2001 rows']);
  });

  test('sends large items alone and one at a time, while small items pass them', async () => {
    const { clock, batches, queue } = newQueue(2);
    for (const item of ['a', 'large 1', 'large 2', 'b']) void queue.add(item);
    clock.settle();
    batches[1]?.answer();
    await nextTurn(clock);
    void queue.add('c');
    clock.advance(0);
    expect(batches.map(({ items }) => items)).toEqual([['large 1'], ['a', 'b'], ['c']]);
  });

  test('alternates large and small items on one connection', async () => {
    const { clock, batches, queue } = newQueue();
    for (const item of ['large 1', 'large 2', 'a']) void queue.add(item);
    clock.settle();
    for (const index of [0, 1, 2]) {
      void queue.add(`${index}`);
      batches[index]?.answer();
      await nextTurn(clock);
    }
    expect(batches.map(({ items }) => items)).toEqual([
      ['large 1'],
      ['a', '0'],
      ['large 2'],
      ['1', '2'],
    ]);
  });

  test('fails no small item when large items exceed their capacity or time out', async () => {
    const { clock, batches, queue } = newQueue(1, 1_000_000);
    const large = Promise.allSettled([1, 2, 3, 4].map((n) => queue.add(`large ${n}`)));
    const small = Promise.all([...'abcdefgh'].map((item) => queue.add(item)));
    clock.advance(6_000);
    batches[0]?.fail(new StoreError('test', 'timeout', 'unknown'));
    expect(await large).toEqual([
      outcome('timeout', 'unknown'),
      outcome('timeout'),
      outcome('timeout'),
      outcome('overloaded'),
    ]);
    await nextTurn(clock);
    batches[1]?.answer();
    expect((await small).join('')).toBe('abcdefgh');
  });

  test('still sends an item that has waited long behind one that the store refused', async () => {
    const { clock, batches, queue } = newQueue();
    const bad = Promise.allSettled([queue.add('X')]);
    clock.settle();
    const good = queue.add('a');
    clock.advance(5_000);
    batches[0]?.fail(new StoreError('test', 'refused', 'undone'));
    expect(await bad).toEqual([outcome('refused')]);
    await nextTurn(clock);
    batches[1]?.answer();
    expect(await good).toBe('a');
  });

  test('immediately refuses an item if more than 10,000 items or 64 MB would be waiting', async () => {
    const many = newQueue();
    for (let index = 0; index < 10_000; index += 1) void many.queue.add('x');
    const refused = { reason: 'overloaded', outcome: 'undone' };
    await expect(many.queue.add('x')).rejects.toMatchObject(refused);
    const large = newQueue(1, 40_000_000);
    void large.queue.add('a');
    await expect(large.queue.add('b')).rejects.toMatchObject(refused);
  });

  test.each(['timeout', 'unreachable'] as const)(
    'times out items that have waited for a second behind a failure (%s)',
    async (reason) => {
      const { clock, batches, queue } = newQueue();
      const answers = Promise.allSettled(['a'].map((item) => queue.add(item)));
      clock.settle();
      const late = Promise.allSettled([queue.add('b')]);
      clock.advance(600);
      const fresh = queue.add('c');
      clock.advance(600);
      batches[0]?.fail(new StoreError('test', reason, 'undone'));
      expect(await answers).toEqual([outcome(reason)]);
      expect(await late).toEqual([outcome('timeout')]);
      await nextTurn(clock);
      expect(batches[1]?.items).toEqual(['c']);
      batches[1]?.answer();
      expect(await fresh).toBe('c');
    },
  );

  test('sends an item that has waited long because this process was busy', async () => {
    const { clock, batches, queue } = newQueue();
    void queue.add('a');
    clock.settle();
    void queue.add('b');
    clock.advance(5_000);
    batches[0]?.answer();
    await nextTurn(clock);
    expect(batches[1]?.items).toEqual(['b']);
  });

  test('puts fewer items into a statement after one that was too slow', async () => {
    const { clock, batches, queue } = newQueue();
    const sizes = async () => {
      const added = Promise.allSettled(Array.from({ length: 100 }, () => queue.add('x')));
      for (let index = batches.length; ; index += 1) {
        clock.settle();
        await nextTurn(clock);
        const batch = batches[index];
        if (batch === undefined) break;
        if (batch.items.length > 30) batch.fail(new StoreError('test', 'timeout', 'unknown'));
        else batch.answer();
        await nextTurn(clock);
      }
      await added;
      return batches.splice(0).map(({ items }) => items.length);
    };
    expect(await sizes()).toEqual([100]);
    expect(await sizes()).toEqual([50, 25, 25]);
  });

  test.each([
    ['the store refuses', new StoreError('test', 'refused', 'undone')],
    ['cannot be encoded', new RangeError('out of range')],
  ])('bisects a failed batch to find the item that %s, and stores the others', async (_, error) => {
    const clock = new TestClock();
    const sent: string[] = [];
    const queue = new BatchQueue<string, string>({
      store: 'test',
      clock,
      concurrency: 1,
      maxBatch: 500,
      bytesOf: () => 0,
      run: (items) => {
        sent.push(items.join(''));
        if (items.includes('X')) throw error;
        return Promise.resolve(items);
      },
    });
    const answers = Promise.allSettled([...'abcdXfgh'].map((item) => queue.add(item)));
    clock.settle();
    const stored = (value: string) => ({ status: 'fulfilled', value });
    const expected = [...'abcdXfgh'].map((item) =>
      item === 'X' ? outcome('refused') : stored(item),
    );
    expect(await answers).toEqual(expected);
    expect(sent).toEqual(['abcdXfgh', 'abcd', 'Xfgh', 'Xf', 'X', 'f', 'gh']);
  });

  test('does not retry or bisect a batch that has timed out', async () => {
    const { clock, batches, queue } = newQueue();
    const answers = Promise.allSettled([queue.add('a'), queue.add('b')]);
    clock.settle();
    batches[0]?.fail(new StoreError('test', 'timeout', 'undone'));
    expect(await answers).toEqual([outcome('timeout'), outcome('timeout')]);
    expect(batches).toHaveLength(1);
  });

  test('closes once everything is answered', async () => {
    const { clock, batches, queue } = newQueue();
    const answer = queue.add('a');
    let isClosed = false;
    const closed = queue.close().then(() => {
      isClosed = true;
    });
    await expect(queue.add('b')).rejects.toMatchObject({ reason: 'closed' });
    clock.settle();
    await nextTurn(clock);
    expect(isClosed).toBe(false);
    batches[0]?.answer();
    await closed;
    expect(await answer).toBe('a');
  });
});
