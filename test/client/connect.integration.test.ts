import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { type Api, WebNodes } from '../web/web-nodes.ts';
import { ADD, browser, centsOf, changes, firstOf } from './connect.fixtures.ts';

describe('an entity in the browser client', () => {
  test('follows the state on the server, with `matches`, `can`, tags and a countdown that corrects for clock skew', async () => {
    const shop = await WebNodes.open({ nodes: 2 });
    const { clock } = shop.sim;
    const anHourAhead = {
      wallNow: () => clock.wallNow() + 3_600_000,
      setTimeout: clock.setTimeout.bind(clock),
      clearTimeout: clock.clearTimeout.bind(clock),
    };
    const client = shop.client('ann', { clock: anHourAhead });
    const order = client.entity('orders', 'o-1');
    const cents = changes(order, centsOf);
    await shop.sim.advance(1_000);
    const open = order.getSnapshot();
    expect([open.stale, open.hasTag('editable'), open.can({ type: 'pay' })]).toEqual([
      false,
      true,
      false,
    ]);
    expect((open.delays.payWithin ?? 0) - client.now()).toBeCloseTo(899_000, -3);

    expect(await shop.settle(order.ask({ type: 'add', cents: 420 }))).toBe(420);
    expect(order.getSnapshot().can({ type: 'pay' })).toBe(true);
    const { context } = order.getSnapshot();
    await shop.tell({ type: 'pay' });
    await shop.sim.advance(500);
    const paid = order.getSnapshot();
    expect([paid.matches('paid'), paid.matches({ paid: 'packing' }), paid.matches('open')]).toEqual(
      [true, true, false],
    );
    expect(paid.context).toBe(context);
    expect(Object.isFrozen(context)).toBe(true);
    expect(cents).toEqual(['loading', 0, 420]);
  });

  test('shows `missing` and then the new state when it is created, deleted and created again', async () => {
    const shop = await WebNodes.open({ nodes: 2 });
    const order = shop.client('ann').entity('orders', 'o-2');
    const cents = changes(order, centsOf);
    await shop.sim.advance(500);
    await shop.settle(order.create({ cents: 7 }));
    expect(cents).toEqual(['loading', 'missing', 7]);
    await shop.settle(order.ask(ADD));
    await shop.settle(shop.orders().forget('o-2'));
    await shop.sim.advance(500);
    await shop.settle(order.create({ cents: 3 }));
    expect(cents).toEqual(['loading', 'missing', 7, 8, 'missing', 3]);
  });
});

describe('the browser client never shows an older state after a newer one', () => {
  test.each([1, 2, 3])(
    'and each ask runs exactly once, while nodes crash (seed %i)',
    async (seed) => {
      const shop = await WebNodes.open({ nodes: 3, seed });
      const order = shop.client('ann', { timeoutMs: 120_000 }).entity('orders', 'o-1');
      const tabs = [order, shop.client('ann').entity('orders', 'o-1')];
      const seen = tabs.map((tab) => changes(tab, ({ context }) => context?.cents ?? -1));
      const answers: Promise<number>[] = [];
      for (let n = 0; n < 30; n += 1) {
        answers.push(order.ask(ADD));
        await shop.sim.advance((n + seed) % 7);
        if (n % 5 === 2) shop.crash(`n${((n + seed) % 3) + 1}`);
        await shop.sim.advance(1_000);
      }
      const all = await shop.settle(Promise.all(answers));
      expect(all).toEqual(Array.from({ length: 30 }, (_, n) => n + 1));
      await shop.sim.advance(20_000);
      for (const cents of seen) {
        expect(cents).toEqual(cents.toSorted((a, b) => a - b));
        expect(cents.at(-1)).toBe(30);
      }
    },
  );
});

describe('an event from the browser client', () => {
  test.each([
    ['a gateway error', async () => new Response('<h1>Bad gateway</h1>', { status: 502 })],
    ['a reset', () => Promise.reject(new TypeError('fetch failed'))],
    ['the page of a portal', async () => new Response('<h1>Welcome</h1>')],
  ])('whose reply is replaced by %s is retried, and runs once', async (_, lost) => {
    const shop = await WebNodes.open();
    let losses = 2;
    const fetch = async (url: string, init: RequestInit) => {
      const response = await shop.fetch(url, init);
      return losses-- > 0 ? lost() : response;
    };
    const order = shop.client('ann', { fetch }).entity('orders', 'o-1');
    expect(await shop.settle(order.ask(ADD))).toBe(1);
    losses = Number.POSITIVE_INFINITY;
    const failure = { reason: 'timeout', delivered: 'maybe' };
    await expect(shop.settle(order.ask(ADD))).rejects.toMatchObject(failure);
    expect(await shop.stored()).toMatchObject({ cents: 2 });
  });

  test('in a large backlog is not lost to the rate limit of its caller', async () => {
    const shop = await WebNodes.open({ limits: { requestBurst: 20, requestsPerSecond: 10 } });
    const { navigator } = browser();
    const order = shop.client('ann').entity('orders', 'o-1');
    navigator.onLine = false;
    const answers = Array.from({ length: 60 }, () => order.ask(ADD).catch(({ reason }) => reason));
    await shop.sim.advance(3_000);
    navigator.onLine = true;
    expect(await shop.settle(Promise.all(answers))).toEqual(answers.map((_, at) => at + 1));
  });

  test('is refused at once when a thousand are queued', async () => {
    const shop = await WebNodes.open();
    browser().navigator.onLine = false;
    const order = shop.client('ann').entity('orders', 'o-1');
    for (let n = 0; n < 1_000; n += 1) order.send(ADD);
    await expect(order.ask(ADD)).rejects.toMatchObject({ reason: 'too_many_requests' });
  });
});

describe('the connection of the browser client', () => {
  test('falls back to polling behind a proxy that forwards only full 4 KiB buffers', async () => {
    const shop = await WebNodes.open();
    const fetch = async (url: string, init: RequestInit) => {
      let held = Buffer.alloc(0);
      const buffers = new TransformStream({
        transform(chunk, controller) {
          held = Buffer.concat([held, chunk]);
          for (; held.length >= 4_096; held = held.subarray(4_096)) {
            controller.enqueue(held.subarray(0, 4_096));
          }
        },
        flush: (controller) => controller.enqueue(held),
      });
      return new Response((await shop.fetch(url, init)).body?.pipeThrough(buffers));
    };
    const client = shop.client('ann', { fetch });
    const orders = Array.from({ length: 70 }, (_, n) => client.entity('orders', `o-${n}`));
    for (const order of orders) order.subscribe(() => {});
    await shop.sim.advance(5_000);
    expect(orders.filter((order) => order.getSnapshot().status === 'loading')).toHaveLength(0);
    await shop.ask('ann', ADD);
    await shop.sim.advance(2_000);
    expect(orders[1]?.getSnapshot().context?.cents).toBe(1);
    expect(client.connection.getSnapshot().status).toBe('polling');
  });

  test('loads all entities even on a network so slow that each stream expires before it has sent them all', async () => {
    const shop = await WebNodes.open({ limits: { streamMs: 10_000 } });
    const fetch = async (url: string, init: RequestInit) => {
      const slow = new TransformStream({
        async transform(chunk, controller) {
          await new Promise<void>((resolve) => shop.sim.clock.setTimeout(resolve, 1_000));
          controller.enqueue(chunk);
        },
      });
      return new Response((await shop.fetch(url, init)).body?.pipeThrough(slow));
    };
    const client = shop.client('ann', { fetch });
    const orders = Array.from({ length: 25 }, (_, n) => client.entity('orders', `o-${n}`));
    for (const order of orders) order.subscribe(() => {});
    await shop.sim.advance(60_000);
    expect(orders.filter((order) => order.getSnapshot().status === 'loading')).toHaveLength(0);
    // The last stream has not reached all of them.
    expect(orders.some((order) => order.getSnapshot().stale)).toBe(true);
  });

  test('polls instead of streaming in the fifth tab of a browser, and in hidden tabs', async () => {
    const shop = await WebNodes.open();
    const { document } = browser();
    const tabs = Array.from({ length: 5 }, () => shop.client('ann'));
    const polling = () =>
      tabs.filter((tab) => tab.connection.getSnapshot().status === 'polling').length;
    for (const tab of tabs) tab.entity('orders', 'o-1').subscribe(() => {});
    await shop.sim.advance(1_000);
    const counts = [polling()];
    for (const hidden of [true, false]) {
      document.hidden = hidden;
      document.dispatchEvent(new Event('visibilitychange'));
      await shop.sim.advance(1_000);
      counts.push(polling());
    }
    expect(counts).toEqual([1, 5, 1]);
  });
});

describe('a page that subscribes to new entities faster than the server answers', () => {
  async function busyPage() {
    const shop = await WebNodes.open();
    const client = shop.client('ann', {
      async fetch(url, init) {
        await new Promise<void>((resolve) => shop.sim.clock.setTimeout(resolve, 300));
        init.signal?.throwIfAborted();
        return shop.fetch(url, init);
      },
    });
    const cents = changes(client.entity('orders', 'o-1'), centsOf);
    await shop.sim.advance(1_000);
    return { shop, client, cents };
  }

  test('goes on showing the states of old and new entities', async () => {
    const { shop, client, cents } = await busyPage();
    const row = (index: number) => client.entity('orders', `o-row-${index}`);
    for (let index = 0; index < 40; index += 1) {
      row(index).subscribe(() => {});
      if (index === 5) await shop.ask('ann', ADD);
      await shop.sim.advance(100);
    }
    expect([cents, row(20).getSnapshot().status]).toEqual([['loading', 0, 1], 'missing']);
    await shop.sim.advance(1_000);
    expect(row(39).getSnapshot().status).toBe('missing');
  });

  test('has each `create` resolve promptly, and only once the new entity is shown', async () => {
    const { shop, client } = await busyPage();
    const rows = Array.from({ length: 40 }, (_, index) =>
      client.entity('orders', `o-row-${index}`),
    );
    const shown: string[] = [];
    for (const row of rows) {
      row.subscribe(() => {});
      void row.create({ cents: 7 }).then(() => shown.push(row.getSnapshot().status));
      await shop.sim.advance(100);
    }
    expect(shown.length).toBeGreaterThan(20);
    await shop.sim.advance(2_000);
    expect(shown).toEqual(rows.map(() => 'active'));
  });
});

describe('a server-rendered state that is passed as `initial`', () => {
  test('does not replace a newer state when a component mounts again after garbage collection', async () => {
    const shop = await WebNodes.open();
    const initial = await firstOf(shop, 'ann');
    browser();
    const outcome = await shop.ask('ann', ADD);
    // The proxy and the clock of the shop retain what finished requests refer to.
    const client = connect<Api>('/api', { fetch: async () => Response.json(outcome) });
    const mount = () => client.entity('orders', 'o-1', { initial });
    const click = () => mount().ask(ADD);
    await click();
    setFlagsFromString('--expose-gc');
    for (let round = 0; round < 3; round += 1) {
      await new Promise(setImmediate);
      runInNewContext('gc')();
    }
    expect(centsOf(mount().getSnapshot())).toBe(1);
  });
});
