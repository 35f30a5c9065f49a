import { describe, expect, test } from 'vitest';
import { entities } from '../../../src/durable/index.ts';
import { record, shop, upTo } from './feeds.fixtures.ts';
import { sell, type TillKind, tillKind } from './till.ts';

test('one node consumes the transitions of all nodes', async () => {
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
  test('is reported at most ten times a minute if all entities are affected, and each of them counts as held up', async () => {
    const { sim, sell, told, lag } = await shop(() => Promise.reject(new Error('no table')));
    await sell(upTo(120).map(String));
    await sim.advance(20_000);
    expect(told()).toHaveLength(10);
    expect(await lag()).toMatchObject([{ waiting: 240, heldUp: 120 }]);
  });
});

test('an entity with many slow transitions does not starve the others', async () => {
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

describe('a feed consumer', () => {
  test('pauses while its kind is stopped on the node, and resumes when the kind is served again', async () => {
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

  test('reports a lasting store outage once, and resumes afterwards', async () => {
    const { sim, sell, of, told } = await shop(record, { nodes: 2, on: /n2/ });
    sim.store.cut('n2');
    await sim.advance(15_000);
    await sell('a');
    sim.store.heal();
    await sim.advance(3_000);
    expect([of('a'), told()]).toEqual([['a1', 'a2'], ['tills store']]);
  });
});

describe('a feed', () => {
  test('cannot be dropped while any node still declares it, even through a node that does not', async () => {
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

  test('that is no longer declared is reported, and gets no entries once it is dropped', async () => {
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
