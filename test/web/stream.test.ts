import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { SETUPS } from './engines.ts';
import { framesOf, requestOf, statesIn, WebNodes } from './web-nodes.ts';

const ANN = { user: 'ann' };

describe.each(SETUPS)('a web handler for %s, called through %s:', (engine, path) => {
  test('a stream ends when its token expires', async () => {
    const shop = await WebNodes.open({ engine, path });
    const frames = await shop.watch({ ...ANN, until: shop.sim.clock.wallNow() + 3_000 });
    await shop.sim.advance(2_400);
    expect(frames.map(({ type }) => type)).toEqual(['hello', 'state']);
    await shop.sim.advance(200);
    expect(frames.map(({ type }) => type)).toEqual(['hello', 'state', 'bye']);
  });

  test('no state is sent after the token expires, even if the wall clock has jumped', async () => {
    const shop = await WebNodes.open({ engine, path });
    const frames = await shop.watch({ ...ANN, until: shop.sim.clock.wallNow() + 30_000 });
    shop.sim.jumpWall('n1', 31_000);
    await shop.tell({ type: 'note', text: 'late' });
    await shop.sim.advance(500);
    expect(frames.map(({ type }) => type)).toEqual(['hello', 'state', 'bye']);
  });

  test('a stream pings, and ends within a minute, so that `caller` runs again', async () => {
    const shop = await WebNodes.open({ engine, path });
    const frames = await shop.watch(ANN);
    await shop.sim.advance(47_000);
    expect(frames.map(({ type }) => type)).toEqual(['hello', 'state', 'ping', 'ping', 'ping']);
    await shop.sim.advance(12_500);
    expect(frames.at(-1)).toEqual({ type: 'bye' });
  });

  test('the stream of a client that reads nothing ends, stops counting toward `streamsPerCaller`, and delivers no state afterwards', async () => {
    const shop = await WebNodes.open({ engine, path, limits: { streamsPerCaller: 1 } });
    const stuck = await shop.stream(ANN);
    await shop.sim.advance(60_000);
    expect((await shop.stream(ANN)).status).toBe(200);
    const frames = framesOf(stuck);
    await shop.sim.advance(100);
    expect(frames.map(({ type }) => type)).toEqual(['hello', 'bye']);
  });

  test('aborting a request ends its stream even after the Request object could have been garbage collected', async () => {
    const shop = await WebNodes.open({ engine, path, limits: { streamsPerCaller: 1 } });
    const leaving = new AbortController();
    await shop.api()(new Request(requestOf('watch', { entities: [] }), { signal: leaving.signal }));
    setFlagsFromString('--expose-gc');
    for (let round = 0; round < 3; round += 1) {
      await new Promise(setImmediate);
      runInNewContext('gc')();
    }
    leaving.abort();
    expect((await shop.stream(ANN)).status).toBe(200);
  });

  test('streams are limited per caller and in total, and one that ends frees its slot', async () => {
    const shop = await WebNodes.open({ engine, path, limits: { streamsPerCaller: 2, streams: 3 } });
    const statusOf = async (user: string) => (await shop.stream({ user })).status;
    const cancelled = await shop.stream(ANN);
    const leaving = new AbortController();
    const aborted = new Request(requestOf('watch', { entities: [] }), { signal: leaving.signal });
    await shop.api()(aborted);
    expect(await (await shop.stream(ANN)).json()).toEqual({
      error: { reason: 'too_many_streams', delivered: 'no' },
    });
    expect([await statusOf('bob'), await statusOf('eve')]).toEqual([200, 429]);
    expect(shop.errors.map(({ error }) => String(error))).toEqual([
      expect.stringMatching(/"ann" exceeds limits.streamsPerCaller \(2\).* Behind a proxy/),
      expect.stringContaining('"eve" exceeds limits.streams (3)'),
    ]);
    await cancelled.body?.cancel();
    leaving.abort();
    expect(aborted.signal.aborted).toBe(true);
    expect([await statusOf('ann'), await statusOf('ann')]).toEqual([200, 200]);
  });

  test('a stream has at most 100 entities, and a bad key does not affect the others', async () => {
    const shop = await WebNodes.open({ engine, path });
    const keys = ['o-1', '', '\0', ...Array.from({ length: 97 }, (_, n) => `none-${n}`)];
    const statuses = statesIn(await shop.watch(ANN, keys)).map(({ status }) => status);
    expect(statuses.sort()).toEqual(['active', ...Array(99).fill('missing')]);
    expect((await shop.stream(ANN, [...keys, 'more'])).status).toBe(413);
  });

  test('an entity that is named twice is watched once', async () => {
    const shop = await WebNodes.open({ engine, path });
    expect(statesIn(await shop.watch(ANN, ['o-1', 'o-1']))).toHaveLength(1);
  });

  test.each(['stateBytesPerCaller', 'stateBytes'])(
    'an entity whose state would exceed the limit %s is unavailable, until another stream ends and frees memory',
    async (limit) => {
      const shop = await WebNodes.open({ engine, path, limits: { [limit]: 30_000 } });
      await shop.settle(shop.orders().create('o-2', { owner: 'ann', cents: 0 }));
      for (const key of ['o-1', 'o-2'])
        await shop.tell({ type: 'note', text: 'x'.repeat(1e4) }, key);
      const statusOf = async (key: string, user = ANN) =>
        statesIn(await shop.watch(user, [key]))[0]?.status;
      expect([await statusOf('o-1'), await statusOf('o-1')]).toEqual(['active', 'active']);
      expect([await statusOf('o-2'), await statusOf('o-2')]).toEqual([
        'unavailable',
        'unavailable',
      ]);
      expect(await statusOf('o-2', { user: 'bob' })).toBe('missing');
      expect(shop.errors).toMatchObject([
        {
          error: { code: 'WEB_STREAM_LIMIT', message: expect.stringContaining(`${limit} (30000)`) },
        },
      ]);
      await shop.sim.advance(60_000);
      expect(await statusOf('o-2')).toBe('active');
    },
  );

  test('a watch request with `poll: true` ends after one state for each entity', async () => {
    const shop = await WebNodes.open({ engine, path });
    const entities = ['o-1', 'o-2'].map((key) => ({ kind: 'orders', key }));
    const frames = framesOf(await shop.api()(requestOf('watch', { entities, poll: true })));
    await shop.sim.advance(500);
    expect(frames.map(({ type }) => type)).toEqual(['hello', 'state', 'state', 'bye']);
  });

  // Rooms have no store.
  if (engine === 'entities') {
    test('an entity that cannot be read is unavailable, and its stream ends soon', async () => {
      const shop = await WebNodes.open({ engine, path });
      shop.sim.store.cut('n1');
      const frames = await shop.watch(ANN);
      await shop.sim.advance(15_000);
      expect(statesIn(frames)).toEqual([{ status: 'unavailable' }]);
      expect(frames.at(-1)).toEqual({ type: 'bye' });
      shop.sim.restore();
    });
  }

  test('a reader with several pending reads gets each frame once', async () => {
    const shop = await WebNodes.open({ engine, path });
    const reader = (await shop.stream(ANN)).body?.getReader();
    const reads = Promise.all(Array.from({ length: 5 }, () => reader?.read()));
    await shop.sim.advance(500);
    shop.api().close();
    expect((await reads).map((read) => read?.done)).toEqual([false, false, false, true, true]);
  });

  test('`close` ends all streams, and responds to later requests with 503', async () => {
    const shop = await WebNodes.open({ engine, path });
    const frames = await shop.watch(ANN);
    shop.api().close();
    await shop.sim.advance(1);
    expect(frames.at(-1)).toEqual({ type: 'bye' });
    expect((await shop.stream(ANN)).status).toBe(503);
  });
});
