/** Pages that connect together to a handler whose `caller` cannot keep up with them. */
import { describe, expect, test, vi } from 'vitest';
import { openSite } from './crowd.ts';

describe.each(['deploy', 'crash'] as const)('after a %s', (fault) => {
  test.each([
    [50, 30],
    [75, 45],
    [150, 90],
  ])(
    '%i pages on a store with five look-ups a second are live within %i s, at two look-ups each, and stay live',
    async (pages, seconds) => {
      const site = await openSite();
      await site.fill(pages);
      site[fault]();
      expect(await site.secondsUntilCurrent()).toBeLessThanOrEqual(seconds);
      expect(site.statuses()).toEqual({ live: pages });
      expect(site.sessions.lookUps).toBeLessThanOrEqual(2 * pages);
      site.proxy.log.length = 0;
      await site.sim.advance(130_000);
      expect(site.statuses()).toEqual({ live: pages });
      expect(site.proxy.log).not.toContain('/watch 503');
    },
  );
});

describe('a crowd', () => {
  test('of new pages gets streams, with one look-up each', async () => {
    const site = await openSite();
    for (let pages = 0; pages < 45; pages += 1) site.open();
    expect(await site.secondsUntilCurrent()).toBe(10);
    expect([site.statuses(), site.sessions.lookUps]).toEqual([{ live: 45 }, 45]);
  });

  test('whose look-ups take less than 4 s in all sends no probes', async () => {
    const site = await openSite();
    await site.fill(19);
    site.deploy();
    await site.sim.advance(20_000);
    expect(site.proxy.log).toEqual(Array(19).fill('/watch 200'));
  });

  test('recovers although it has hidden tabs, and its probes reach other processes', async () => {
    const site = await openSite({ processes: 3 });
    await site.fill(75, 5);
    site.deploy();
    expect(await site.secondsUntilCurrent()).toBeLessThanOrEqual(45);
    expect(site.statuses()).toEqual({ live: 60, polling: 15 });
    expect(site.sessions.lookUps).toBeLessThanOrEqual(150);
  });

  test('gets streams again after all its requests were lost for 10 s', async () => {
    const site = await openSite();
    await site.fill(150);
    site.proxy.loses = Number.POSITIVE_INFINITY;
    site.deploy();
    await site.sim.advance(10_000);
    site.proxy.loses = 0;
    await site.sim.advance(180_000);
    expect(site.statuses()).toEqual({ live: 150 });
  });

  test('recovers if middleware looks up its sessions within 15 s', async () => {
    const site = await openSite({ hasMiddleware: true });
    await site.fill(75);
    site.deploy();
    expect(await site.secondsUntilCurrent()).toBe(16);
    expect(site.statuses()).toEqual({ live: 75 });
  });
});

describe('a single page', () => {
  test('gets a stream although each look-up takes 6 s', async () => {
    const site = await openSite();
    site.sessions.find = (id) => site.sleep(6_000).then(() => ({ id }));
    site.open();
    expect(await site.secondsUntilCurrent()).toBe(7);
    await site.sim.advance(30_000);
    expect([site.statuses(), site.proxy.log]).toEqual([
      { live: 1 },
      ['/watch 200', '/watch?probe 200'],
    ]);
  });

  test('gets the status 401 from a `caller` that takes 6 s to refuse it', async () => {
    const site = await openSite();
    site.sessions.find = () => site.sleep(6_000).then(() => null);
    const page = site.open();
    await site.sim.advance(6_100);
    expect(site.proxy.log).toEqual(['/watch 401']);
    expect(page.connection()).toEqual({ status: 'offline', reason: 'unauthenticated' });
  });

  test.each(['request is lost', 'look-up hangs'])(
    'polls after 4 s if its first %s after a deploy',
    async (fault) => {
      const site = await openSite();
      await site.fill(1);
      const { find } = site.sessions;
      if (fault === 'request is lost') site.proxy.loses = 1;
      else
        site.sessions.find = (id) => (site.sessions.lookUps > 1 ? find(id) : new Promise(() => {}));
      site.deploy();
      expect(await site.secondsUntilCurrent()).toBe(5);
      expect(site.statuses()).toEqual({ polling: 1 });
    },
  );

  test('retries after the timeout of its hung look-up, although slow ones of others return', async () => {
    const site = await openSite();
    await site.fill(20);
    site.sessions.find = () => new Promise(() => {});
    site.deploy();
    await site.sim.advance(500);
    site.sessions.find = (id) => site.sleep(id.startsWith('user') ? 0 : 3_200).then(() => ({ id }));
    for (let at = 0; at < 20_000; at += 2_500) void site.sleep(at).then(() => site.post('/watch'));
    expect(await site.secondsUntilCurrent()).toBe(10);
    expect(site.statuses()).toEqual({ live: 20 });
  });

  test('is stale after 4 s and offline after 19 s if no request is answered', async () => {
    const site = await openSite();
    const page = site.open();
    await site.sim.advance(1_000);
    site.proxy.loses = 100;
    site.deploy();
    await site.sim.advance(4_100);
    expect(page.ballot.getSnapshot().stale).toBe(true);
    await site.sim.advance(14_800);
    expect(site.statuses()).toEqual({ live: 1 });
    await site.sim.advance(200);
    expect(site.statuses()).toEqual({ offline: 1 });
  });

  test.each([
    ['everything', ['/watch 200', '/watch?probe 200', '/watch 200']],
    ['body', ['/watch 200', '/watch 200']],
  ] as const)('polls after 4 s behind a proxy that buffers %s', async (buffers, log) => {
    const site = await openSite();
    site.proxy.buffers = buffers;
    site.open();
    expect(await site.secondsUntilCurrent()).toBe(5);
    expect([site.statuses(), site.proxy.log]).toEqual([{ polling: 1 }, log]);
  });

  test('polls behind a buffering proxy although its probe waits for the connection of its stream', async () => {
    const site = await openSite();
    Object.assign(site.proxy, { buffers: 'everything', hasOneConnection: true });
    site.open();
    expect(await site.secondsUntilCurrent()).toBe(20);
    expect(site.statuses()).toEqual({ polling: 1 });
  });

  test('sends no further probes behind a buffering proxy, until it has had a stream again', async () => {
    const site = await openSite();
    const probes = () => site.proxy.log.filter((line) => line.includes('probe')).length;
    site.proxy.buffers = 'everything';
    site.open();
    await site.sim.advance(200_000);
    expect(probes()).toBe(1);
    site.proxy.buffers = 'nothing';
    await site.sim.advance(70_000);
    site.proxy.buffers = 'everything';
    await site.sim.advance(70_000);
    expect(probes()).toBe(2);
  });

  test('reports after 4 s that its login has ended, although its first request is lost', async () => {
    const site = await openSite();
    site.proxy.loses = 1;
    site.sessions.find = async () => null;
    const page = site.open();
    await site.sim.advance(4_100);
    expect(page.connection()).toEqual({ status: 'offline', reason: 'unauthenticated' });
  });

  test('polls without going offline if its probe is lost, and its stream sends only late headers', async () => {
    const site = await openSite();
    site.proxy.buffers = 'body';
    site.sessions.find = (id) => site.sleep(6_000).then(() => ({ id }));
    site.open();
    await site.sim.advance(1_000);
    site.proxy.loses = 1;
    await site.sim.advance(20_000);
    expect(site.statuses()).toEqual({ connecting: 1 });
    await site.sim.advance(5_000);
    expect(site.statuses()).toEqual({ polling: 1 });
  });

  test('polls after 15 s behind a buffering proxy if it opens together with a crowd', async () => {
    const site = await openSite();
    site.proxy.buffers = 'everything';
    for (let requests = 0; requests < 30; requests += 1) void site.post('/watch');
    site.open();
    expect(await site.secondsUntilCurrent()).toBe(16);
    expect(site.statuses()).toEqual({ polling: 1 });
  });
});

test('a click that waits before the handler runs after its timeout, unless `send` checks its deadline', async () => {
  const site = await openSite({ hasMiddleware: true });
  const pages = [site.open(), site.open()] as const;
  await site.sim.advance(1_000);
  const { find } = site.sessions;
  site.sessions.find = (id) => site.sleep(40_000).then(() => ({ id }));
  pages[0].ballot.send({ type: 'vote' });
  pages[1].ballot.send({ type: 'timelyVote', until: pages[1].client.now() + 30_000 });
  await site.sim.advance(31_000);
  site.sessions.find = find;
  const states = () => pages.map(({ ballot }) => ballot.getSnapshot());
  const failed = { context: { votes: 0 }, failure: { reason: 'timeout', delivered: 'maybe' } };
  expect(states()).toMatchObject([failed, failed]);
  await site.sim.advance(60_000);
  expect(states().map(({ context }) => context)).toEqual([{ votes: 1 }, { votes: 1 }]);
});

describe('the handler', () => {
  /** Sends this many requests at once, and returns the last response, which comes within 10 s. */
  async function lastOf(site: Awaited<ReturnType<typeof openSite>>, count: number, path: string) {
    const responses = Array.from({ length: count }, () => site.post(path));
    await site.sim.advance(10_000);
    return (await responses.at(-1))?.json();
  }
  const LATE = { reason: 'unavailable', delivered: 'no', id: expect.any(String) };

  test('answers a probe without `caller` only while slow look-ups are returning', async () => {
    const site = await openSite();
    const statusOf = async (path: string) => (await site.sim.settle(site.post(path))).status;
    for (let requests = 0; requests < 25; requests += 1) void site.post('/watch');
    await site.sim.advance(4_000);
    expect([await statusOf('/watch?probe'), site.sessions.lookUps]).toEqual([202, 25]);
    expect([await statusOf('/watch'), await statusOf('/ask?probe')]).toEqual([200, 400]);
    await site.sim.advance(3_000);
    expect([await statusOf('/watch?probe'), await statusOf('/watch?probe')]).toEqual([200, 200]);
  });

  test('runs a query once if `caller` returns one that runs at each call of `then`', async () => {
    const site = await openSite();
    const then = vi.fn((resolve: (caller: object) => void) => resolve({ id: 'ann' }));
    site.sessions.find = () => ({ then }) as never;
    expect((await site.post('/watch')).status).toBe(200);
    expect(then).toHaveBeenCalledTimes(1);
  });

  test.each([
    [150, '/watch', { retryAfterMs: 20_000 }],
    [500, '/watch', { retryAfterMs: 60_000 }],
    [150, '/ask', {}],
  ])('adds to the timeout of %i requests for %s: %o', async (count, path, more) => {
    const site = await openSite();
    expect(await lastOf(site, count, path)).toEqual({ error: { ...LATE, ...more } });
  });

  test('reports the backlog of a store that answers a crowd newest first', async () => {
    const site = await openSite();
    site.sessions.find = (id) =>
      site.sleep(30_000 - 200 * site.sessions.lookUps).then(() => ({ id }));
    const first = site.post('/watch');
    for (let count = 1; count < 149; count += 1)
      void site.sleep(count).then(() => site.post('/watch'));
    await site.sim.advance(10_000);
    expect(await (await first).json()).toEqual({ error: { ...LATE, retryAfterMs: 20_000 } });
  });

  test.each([
    ['hangs', 0],
    ['fails slowly', 9_000],
  ])('reports no backlog if the session store %s', async (_, failsAfterMs) => {
    const site = await openSite();
    site.sessions.find = async () => {
      if (!failsAfterMs || site.sessions.lookUps === 20) return new Promise(() => {});
      await site.sleep(failsAfterMs);
      throw new Error('The session store is down');
    };
    expect(await lastOf(site, 20, '/watch')).toEqual({ error: LATE });
  });

  test.each([
    ['have hung for a minute', 50_000, () => new Promise<never>(() => {})],
    ['have failed', 0, () => Promise.reject(new Error('The session store is down'))],
  ])('does not count look-ups that %s toward a backlog', async (_, pauseMs, fault) => {
    const site = await openSite();
    const { find } = site.sessions;
    site.sessions.find = fault;
    await lastOf(site, 100, '/watch');
    await site.sim.advance(pauseMs);
    site.sessions.find = find;
    expect(await lastOf(site, 150, '/watch')).toEqual({ error: { ...LATE, retryAfterMs: 20_000 } });
  });
});
