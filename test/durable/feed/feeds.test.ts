/** Feeds on simulated nodes. */
import { describe, expect, test } from 'vitest';
import { entities, type Transaction } from '../../../src/durable/index.ts';
import { type Handle, record, shop, upTo } from './feeds.fixtures.ts';
import { sell, tillKind } from './till.ts';

const never = () => new Promise<never>(() => {});

test('a feed gets each transition promptly, with its context and nothing redacted', async () => {
  const entries: unknown[] = [];
  const { sim, tills, lag } = await shop((entry) => entries.push(entry));
  const event = { ...sell(7), password: 'open sesame' };
  await sim.settle(tills().get('a').ask(event, { by: 'ann' }));
  await sim.advance(20);
  await sim.settle(tills().forget('a'));
  await sim.advance(20);
  expect(entries).toMatchObject([
    { key: 'a', seq: 1, event: { type: 'xstate.init' }, from: null, to: 'open' },
    { seq: 2, by: 'ann', event, emitted: [{ type: 'sold', n: 7 }], context: { total: 7 } },
    { seq: 3, event: { type: 'chartmesh.forget' }, emitted: [] },
  ]);
  expect(await lag()).toEqual([]);
});

describe('a transition whose handler throws', () => {
  test('blocks only its entity, is reported, and is delivered once the cause is gone', async () => {
    const attempts: number[] = [];
    const { sim, program, sell, of, told, error, lag } = await shop(async (entry, tx, node) => {
      await record(entry, tx, node);
      if (`${entry.key}${entry.seq}` !== 'b2') return;
      attempts.push(sim.clock.now());
      throw new Error('no such customer');
    });
    await sell('abc');
    await sim.advance(5_000);
    await sell('abc');
    await sim.advance(200_000);
    expect([of('a'), of('b'), of('c')]).toEqual([['a1', 'a2', 'a3'], ['b1'], ['c1', 'c2', 'c3']]);
    const pauses = attempts.slice(1).map((at, n) => Math.round((at - (attempts[n] ?? 0)) / 1_000));
    expect(pauses).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
    expect(told()).toEqual(Array(9).fill('tills/b threw'));
    expect(error()).toMatchObject({
      code: 'FEED_FAILED',
      feed: 'tills/sales',
      message: expect.stringMatching(/its handler threw \(attempt 1\): Error: no such customer$/),
      hint: expect.stringContaining('Correct the handler'),
    });
    expect(await lag()).toMatchObject([{ feed: 'sales', waiting: 2, heldUp: 1 }]);
    program.handle = record;
    await sim.advance(60_000);
    expect(of('b')).toEqual(['b1', 'b2', 'b3']);
    expect(await lag()).toEqual([]);
  });
});

test('a handler that hangs times out, and its retries delay no other entity', async () => {
  const { sim, sell, of, told } = await shop(async (entry, tx, node) => {
    await record(entry, tx, node);
    if (entry.key === 'a') await never();
  });
  await sell('a');
  await sim.advance(12_000);
  expect(told()).toEqual(['tills/a timeout']);
  await sell('b');
  await sim.advance(50);
  expect([of('a'), of('b')]).toEqual([[], ['b1', 'b2']]);
});

test('transitions written by a later release block their entity, and are reported', async () => {
  const { sim, session, told, error, lag } = await shop(record);
  const rows = [{ shard: 0, key: 'x', once: 'not a note', body: Buffer.of(0x91, 9), event: null }];
  await sim.settle(session.unpack('tills/sales', 'elsewhere', { number: 1, rows }));
  await sim.advance(5_700);
  expect(told()[0]).toBe('tills/x unreadable');
  expect(error()).toMatchObject({
    message: expect.stringMatching(/cannot be read \(attempt \d+, row id 1\): .+/),
    hint: expect.stringContaining('the handler then never gets it'),
  });
  expect(await lag()).toMatchObject([{ waiting: 1, heldUp: 1 }]);
});

describe('a batch handler', () => {
  /** Starts the handler once the sales are waiting. */
  async function withBacklog(keys: string, batch: number, handle: Handle) {
    const site = await shop(null, { batch });
    await site.sell(keys);
    site.program.handle = handle;
    site.consume('n1');
    await site.sim.advance(700);
    return site;
  }

  test('gets full batches, also of a single entity', async () => {
    const { batches, written, lag } = await withBacklog('a'.repeat(80), 40, record);
    expect(batches.map(({ length }) => length)).toEqual([40, 40, 1]);
    expect(written).toEqual(upTo(81).map((seq) => `a${seq}`));
    expect(await lag()).toEqual([]);
  });

  test('that fails is rolled back, and only the bad entry holds up its entity', async () => {
    const site = await withBacklog('abbc', 10, async (entry, tx, node) => {
      await record(entry, tx, node);
      if (`${entry.key}${entry.seq}` === 'b2') throw new Error('no such customer');
    });
    const { sim, program, written, of, told, error } = site;
    expect([...written].sort()).toEqual(['a1', 'a2', 'b1', 'c1', 'c2']);
    expect(told()).toEqual(['tills threw', 'tills/b threw']);
    expect(String(error())).toContain('a batch of 7 entries, which are now retried one by one');
    program.handle = record;
    await sim.advance(2_000);
    expect(of('b')).toEqual(['b1', 'b2', 'b3']);
  });

  test('waits 25 ms for more entries after a batch that was not full', async () => {
    const { sim, sell, batches } = await shop(record, { batch: 10 });
    await sell('a');
    for (let ms = 0; batches.length === 0 && ms < 100; ms += 1) await sim.advance(1);
    await sell('a');
    await sim.advance(15);
    await sell('a');
    await sim.advance(100);
    expect(batches).toEqual([
      ['a1', 'a2'],
      ['a3', 'a4'],
    ]);
  });
});

describe('the `tx` of a feed handler', () => {
  test('runs no query after the handler has returned, and such a query is reported', async () => {
    let kept: Transaction | undefined;
    const { sim, sell, written, told } = await shop((_, tx) => {
      kept ??= tx;
    });
    await sell('a');
    await sim.advance(50);
    await expect(kept?.query('insert', ['late'])).rejects.toMatchObject({ reason: 'late_query' });
    await sim.advance(50);
    expect([written, told()]).toEqual([[], ['tills/a late_query']]);
  });

  test('commits the statements that the handler did not await', async () => {
    const { sim, sell, written } = await shop(({ seq }, tx) => {
      for (const n of upTo(2)) void tx.query('insert', [`${seq}.${n}`]);
    });
    await sell('a');
    await sim.advance(50);
    expect(written).toEqual(['1.1', '1.2', '2.1', '2.2']);
  });

  test('throws that the memory store runs no SQL, unless `onCommit` has a listener', async () => {
    const { sim, sell, unwatch, error } = await shop(record);
    unwatch();
    await sell('a');
    await sim.advance(50);
    expect(String(error())).toContain('watch the statements with store.onCommit()');
  });
});

describe('a feed consumer', () => {
  test('stops after its running handler, and another one resumes from there', async () => {
    const site = await shop(async (entry, tx, node) => {
      await new Promise<void>((resolve) => void sim.clock.setTimeout(resolve, 1_000));
      await record(entry, tx, node);
    });
    const { sim, sell, written, consumers, consume } = site;
    await sell('a');
    await sim.advance(100);
    await sim.settle(consumers.get('n1')?.stop() ?? never());
    expect(written).toEqual(['a1']);
    await sim.advance(5_000);
    expect(written).toEqual(['a1']);
    consume('n1');
    await sim.advance(1_100);
    expect(written).toEqual(['a1', 'a2']);
  });

  test('is refused for an unknown name, a second time, and with wrong arguments', async () => {
    const { sim, tills } = await shop(record);
    const served = entities(sim.node('n1').cluster, tillKind(['sales', 'other']));
    const call = (on: object, ...args: unknown[]) => {
      return () => Reflect.apply(Reflect.get(on, 'feed'), on, args);
    };
    expect(call(served, 'sale', never)).toThrow(/sale.* is not among the `feeds` of 'tills'/);
    expect(call(served, 'sales', never)).toThrow(
      /already consumes .*, and each entry goes to one handler/,
    );
    expect(call(served, 'other')).toThrow('feed() needs a function');
    expect(call(served, 'other', never, { timeoutMs: 0 })).toThrow('from 100 to 600000');
    expect(call(served, 'other', never, { timeout: 500 })).toThrow('the options of feed()');
    for (const batch of [0, 1.5, 1_001, '5', null]) {
      expect(call(served, 'other', never, { batch })).toThrow('an integer from 1 to 1000');
    }
    expect(call(tills(), 'sales', never)).toThrow('feed() needs entities(cluster, kind)');
  });
});

describe('a feed', () => {
  test('that nobody consumes is reported once', async () => {
    const { sim, sell, told } = await shop(null);
    await sell('a');
    await sim.advance(55_000);
    expect(told()).toEqual([]);
    await sim.advance(180_000);
    expect(told()).toEqual(['tills unconsumed']);
  });
});
