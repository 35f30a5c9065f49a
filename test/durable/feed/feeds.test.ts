/** Feeds on simulated nodes. */
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  entities,
  type Feed,
  type FeedEntry,
  FeedError,
  type Transaction,
} from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { sell, type TillKind, tillKind } from './till.ts';

type Handle = (entry: FeedEntry<TillKind>, tx: Transaction, node: string) => unknown;

const record: Handle = ({ key, seq }, tx) => tx.query('insert', [`${key}${seq}`]);
const never = () => new Promise<never>(() => {});
const upTo = (count: number) => Array.from({ length: count }, (_, n) => n + 1);

async function shop(handle: Handle | null, { nodes = 1, seed = 1, on = /./, batch = 0 } = {}) {
  const program = { feeds: ['sales'], handle };
  /** The entries of each call of a batch handler. */
  const batches: string[][] = [];
  const consumers = new Map<string, Feed>();
  const told: { entity: string; error: unknown }[] = [];
  const written: string[] = [];
  const consume = (node: string, cluster = sim.node(node).cluster) => {
    const tills = entities(cluster, tillKind(program.feeds));
    if (program.handle === null || !on.test(node)) return;
    const handleAll = async (entries: FeedEntry<TillKind>[], tx: Transaction) => {
      batches.push(entries.map(({ key, seq }) => `${key}${seq}`));
      for (const entry of entries) await program.handle?.(entry, tx, node);
    };
    const feed = batch
      ? tills.feed('sales', handleAll, { batch })
      : tills.feed('sales', async (entry, tx) => program.handle?.(entry, tx, node));
    consumers.set(node, feed);
  };
  const sim = createSimulation({
    seed,
    nodes,
    onLife: ({ name, cluster }) => {
      consume(name, cluster);
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.troubled') told.push(event);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  const unwatch = sim.store.onCommit(({ values }) => written.push(String(values[0])));
  sim.start();
  await sim.waitForConvergence();
  await sim.advance(2_000);
  const tills = () => entities<TillKind>(sim.node('n1').cluster, { name: 'tills' });
  const session = await sim.store.open('default', sim.clock);
  return {
    sim,
    program,
    batches,
    consumers,
    consume,
    written,
    unwatch,
    tills,
    session,
    /** The reported errors, each as `entity reason`. */
    told: () => told.map(({ entity, error }) => `${entity} ${FeedError.is(error) && error.reason}`),
    error: () => told[0]?.error,
    lag: () => sim.settle(session.feedLag()),
    /** Makes one sale for each of the keys. A string stands for its letters. */
    sell: async (keys: Iterable<string>) => {
      await sim.settle(Promise.all([...keys].map((key) => tills().get(key).ask(sell(5)))));
    },
    of: (key: string) => written.filter((step) => step.startsWith(key)),
    restart: async () => {
      sim.kill('n1', { power: false });
      sim.start('n1');
      await sim.advance(3_000);
    },
  };
}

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

test('one node consumes the transitions of all nodes', { tags: 'slow' }, async () => {
  const { sim, sell, written } = await shop(record, { nodes: 3, on: /n2/ });
  await sell('abcdefghij');
  await sim.advance(600);
  expect(written).toHaveLength(20);
});

test.each([
  [1, 0],
  [2, 0],
  [3, 4],
])(
  'competing consumers write each transition once and in order despite faults (seed %i, batch size %i)',
  { tags: 'slow' },
  async (seed, batch) => {
    const site = await shop(
      async (entry, tx, node) => {
        await record(entry, tx, node);
        await new Promise<void>((resolve) => void sim.clock.setTimeout(resolve, 15));
        if ((entry.seq + sim.clock.now()) % 9 < 1) throw new Error('now and then');
      },
      { nodes: 3, seed, batch },
    );
    const { sim, tills, of, lag } = site;
    const keys = [...'abcde'];
    sim.store.degrade({ lostReplies: 0.02, lostRequests: 0.02, lateRequests: 0.02 });
    for (const n of upTo(12)) {
      const options = { once: `${n}`, timeoutMs: 60_000 };
      const asks = keys.map((key) => tills().get(key).ask(sell(n), options));
      await sim.settle(Promise.all(asks), { withinMs: 60_000 });
      await sim.advance(20);
      if (n % 4 > 0) continue;
      sim.kill(n === 8 ? 'n3' : 'n2', { power: false });
      sim.start(n === 8 ? 'n3' : 'n2');
    }
    sim.store.restore();
    await sim.advance(60_000);
    expect(keys.map(of)).toEqual(keys.map((key) => upTo(13).map((seq) => key + seq)));
    expect(await lag()).toEqual([]);
  },
);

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

  test('is reported at most ten times a minute if all entities are affected, and each of them counts as held up', {
    tags: 'slow',
  }, async () => {
    const { sim, sell, told, lag } = await shop(() => Promise.reject(new Error('no table')));
    await sell(upTo(120).map(String));
    await sim.advance(20_000);
    expect(told()).toHaveLength(10);
    expect(await lag()).toMatchObject([{ waiting: 240, heldUp: 120 }]);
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

test('an entity with many slow transitions does not starve the others', {
  tags: 'slow',
}, async () => {
  const { sim, sell, of } = await shop(async (entry, tx, node) => {
    await new Promise<void>((resolve) => void sim.clock.setTimeout(resolve, 60));
    await record(entry, tx, node);
  });
  await sell('a'.repeat(200));
  await sell('b');
  await sim.advance(600);
  expect(of('b')).toEqual(['b1', 'b2']);
  expect(of('a').length).toBeLessThan(10);
});

test('transitions written by a later release block their entity, and are reported', async () => {
  const { sim, session, told, error, lag } = await shop(record);
  const rows = [{ shard: 0, key: 'x', once: 'not a note', body: Buffer.of(0x91, 9), event: null }];
  await sim.settle(session.unpack('tills/sales', 'elsewhere', { number: 1, rows }));
  await sim.advance(5_700);
  expect(told()[0]).toBe('tills/x unreadable');
  expect(error()).toMatchObject({
    message: expect.stringMatching(/cannot be read \(attempt \d+\): .+ \(row id 1\)$/),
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

  test('pauses while its kind is stopped on the node, and resumes when the kind is served again', {
    tags: 'slow',
  }, async () => {
    const { sim, sell, of } = await shop(record, { nodes: 2, on: /n2/ });
    const serve = () => entities(sim.node('n2').cluster, tillKind());
    await sim.settle(serve().stop());
    await sell('a');
    await sim.advance(2_000);
    expect(of('a')).toEqual([]);
    serve();
    await sim.advance(2_000);
    expect(of('a')).toEqual(['a1', 'a2']);
  });

  test('reports a lasting store outage once, and resumes afterwards', {
    tags: 'slow',
  }, async () => {
    const { sim, sell, of, told } = await shop(record, { nodes: 2, on: /n2/ });
    sim.store.cut('n2');
    await sim.advance(15_000);
    await sell('a');
    sim.store.heal();
    await sim.advance(3_000);
    expect([of('a'), told()]).toEqual([['a1', 'a2'], ['tills store']]);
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

  test('cannot be dropped while any node still declares it, even through a node that does not', {
    tags: 'slow',
  }, async () => {
    const { sim, program, tills, sell, lag } = await shop(null, { nodes: 2 });
    await sell('ab');
    program.feeds = [];
    sim.kill('n2', { power: false });
    sim.start('n2');
    await sim.advance(5_000);
    const stale = entities<TillKind>(sim.node('n2').cluster, { name: 'tills' });
    const before = await lag();
    for (const handle of [stale, tills()]) {
      const refusal = await sim.settle(handle.dropFeed('sales').catch(String));
      expect(refusal).toContain(`'tills' still declares "sales" on n1@`);
    }
    expect(await lag()).toMatchObject([{ waiting: before[0]?.waiting }]);
  });

  test('that is no longer declared is reported, and gets no entries once it is dropped', {
    tags: 'slow',
  }, async () => {
    const { sim, program, restart, tills, sell, told, lag } = await shop(null);
    await sell('ab');
    const drop = (name: string) => sim.settle(tills().dropFeed(name).catch(String));
    expect(await drop('sales')).toContain("'tills' still declares");
    expect(await drop('a/b')).toContain('needs the name of a feed');
    program.feeds = [];
    await restart();
    await sell('a'.repeat(1_000));
    await sim.advance(120_000);
    expect(told()).toEqual(['tills undeclared']);
    const cancelled = tills().dropFeed('sales', { signal: AbortSignal.abort() });
    await expect(cancelled).rejects.toMatchObject({ reason: 'cancelled', delivered: 'no' });
    // `a` is awake at the drop, and `b` sleeps.
    await sell('a');
    expect(await drop('sales')).toBe(1_005);
    await sell('abc');
    expect(await lag()).toEqual([]);
    expect(await sim.settle(tills().get('a').snapshot())).toMatchObject({
      context: { total: 5_015 },
    });
  });
});
