/** The client against real handlers on simulated nodes. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { createSimulation } from '../../src/testing/index.ts';
import { SECRET } from '../web/orders.ts';
import { WebNodes } from '../web/web-nodes.ts';
import { ADD, browser, centsOf, changes, firstOf } from './connect.fixtures.ts';

/** A `fetch` whose responses to one action wait, from `hold()` until `release()`. */
function gate(shop: WebNodes, action: string) {
  let open: Promise<void> | undefined;
  let release = () => {};
  const fetch = async (url: string, init: RequestInit) => {
    const response = await shop.fetch(url, init);
    if (!url.endsWith(action)) return response;
    const slow = new TransformStream({
      transform: async (chunk, controller) => {
        await open;
        controller.enqueue(chunk);
      },
    });
    return new Response(response.body?.pipeThrough(slow), response);
  };
  const hold = () => {
    open = new Promise((resolve) => {
      release = resolve;
    });
  };
  return { fetch, hold, release: () => release() };
}

describe('an entity in the browser client', () => {
  test('has the new state when `create` resolves, although its last subscriber has just unsubscribed', async () => {
    const shop = await WebNodes.open();
    const { fetch, hold, release } = gate(shop, 'watch');
    const client = shop.client('ann', { fetch });
    const order = client.entity('orders', 'o-2');
    const subscription = order.subscribe(() => {});
    await shop.sim.advance(500);
    // As after `waitFor`: the stream goes on for a moment, and is slower than the answer.
    subscription.unsubscribe();
    hold();
    const shown = order.create({ cents: 7 }).then(() => centsOf(order.getSnapshot()));
    await shop.sim.advance(500);
    release();
    expect(await shop.settle(shown)).toBe(7);
    await shop.sim.advance(2_000);
    expect(client.connection.getSnapshot().status).toBe('idle');
  });

  test('has the new state when `create` resolves, although its stream ended before the request reached the server', async () => {
    const shop = await WebNodes.open();
    const client = shop.client('ann', {
      async fetch(url, init) {
        const delayMs = url.endsWith('create') ? 2_000 : 0;
        await new Promise<void>((go) => shop.sim.clock.setTimeout(go, delayMs));
        return shop.fetch(url, init);
      },
    });
    const order = client.entity('orders', 'o-2');
    const subscription = order.subscribe(() => {});
    const shown = order.create({ cents: 7 }).then(() => centsOf(order.getSnapshot()));
    await shop.sim.advance(500);
    subscription.unsubscribe();
    expect(await shop.settle(shown)).toBe(7);
  });

  test('reports a failure through `ask` and the snapshot, and does not retry a refusal', async () => {
    const shop = await WebNodes.open();
    const order = shop.client('ann').entity('orders', 'o-1');
    const error = await shop.settle(order.ask({ type: 'crash' }).catch((thrown) => thrown));
    expect(error).toMatchObject({ name: 'AskError', reason: 'failed', id: shop.errors[0]?.id });
    expect(error.message).not.toContain(SECRET);
    order.send({ type: 'pay' });
    expect(order.getSnapshot()).toMatchObject({ pending: [{ type: 'pay' }], failure: undefined });
    await shop.sim.advance(5_000);
    expect(order.getSnapshot()).toMatchObject({ pending: [], failure: { reason: 'refused' } });
    order.send({ type: 'add', cents: 1n as never });
    await Promise.resolve();
    expect(order.getSnapshot().failure).toMatchObject({ reason: 'bad_request', delivered: 'no' });
    expect(shop.requests).toEqual(['ask', 'ask']);
  });

  test('keeps the `failure` of an event that the client refused, although another event of the same tick succeeds', async () => {
    const shop = await WebNodes.open();
    const order = shop.client('ann').entity('orders', 'o-1');
    order.send({ type: 'add', cents: Number('12,50') });
    order.send(ADD);
    await shop.sim.advance(1_000);
    expect(order.getSnapshot()).toMatchObject({ pending: [], failure: { reason: 'bad_request' } });
    await shop.settle(order.ask({ type: 'add', cents: Number.NaN }).catch(() => order.ask(ADD)));
    expect(order.getSnapshot()).toMatchObject({ context: { cents: 2 }, failure: undefined });
  });

  test.each([
    ['the handler', { type: 'pay' }],
    ['the client', { type: 'add', cents: Number.NaN }],
  ] as const)(
    'clears `failure` on the next `send`, so that an effect reacts only once to a refusal by %s',
    async (_, refused) => {
      const shop = await WebNodes.open();
      const order = shop.client('ann').entity('orders', 'o-1');
      let effects = 0;
      // React and Vue run effects in a microtask, and again at once if an effect changes the state.
      order.subscribe(() =>
        queueMicrotask(() => {
          while (order.getSnapshot().failure && effects++ < 50) order.send(ADD);
        }),
      );
      await shop.sim.advance(1_000);
      order.send(refused);
      await shop.sim.advance(5_000);
      expect(order.getSnapshot()).toMatchObject({ context: { cents: 1 }, failure: undefined });
    },
  );

  test('does not hang the page while an effect repeats an event that the client refuses', async () => {
    const shop = await WebNodes.open();
    const order = shop.client('ann').entity('orders', 'o-1');
    let cents = Number('12,50');
    let effects = 0;
    const save = () => {
      const { pending, context } = order.getSnapshot();
      if (pending.length > 0 || context?.cents || effects++ > 50) return;
      order.send({ type: 'add', cents });
    };
    order.subscribe(() => queueMicrotask(save));
    save();
    // The user corrects the field in a task of the page.
    shop.sim.clock.setTimeout(() => {
      cents = 1_250;
    }, 0);
    await shop.sim.advance(5_000);
    expect(order.getSnapshot()).toMatchObject({ context: { cents: 1_250 }, failure: undefined });
  });

  test('empties `pending` even if a UI framework replaces its events with copies', async () => {
    const shop = await WebNodes.open();
    const order = shop.client('ann').entity('orders', 'o-1');
    // A Solid store does this with the frozen items of each array that is not frozen itself.
    order.subscribe(({ pending }) => {
      for (const [at, event] of pending.entries()) Reflect.set(pending, at, { ...event });
    });
    order.send(ADD);
    order.send(ADD);
    await shop.sim.advance(5_000);
    expect(order.getSnapshot()).toMatchObject({ context: { cents: 2 }, pending: [] });
  });

  test('sends a queued event unchanged, even if a UI framework mutates the events in `pending`', async () => {
    const shop = await WebNodes.open();
    const order = shop.client('ann').entity('orders', 'o-1');
    for (const cents of [1, 10, 100]) order.send({ type: 'add', cents });
    // With `merge`, Solid's `reconcile` writes each new snapshot into the unfrozen objects of the
    // previous one.
    for (const event of order.getSnapshot().pending) Reflect.set(event, 'cents', 100);
    await shop.sim.advance(5_000);
    expect(await shop.stored()).toMatchObject({ cents: 111 });
  });

  test('works without a subscriber, as in a serverless function, and leaves no timer', async () => {
    const shop = await WebNodes.open();
    const { clock } = shop.sim;
    const timers = new Set<unknown>();
    const counting = {
      wallNow: () => clock.wallNow(),
      setTimeout: (fire: () => void, ms: number) =>
        [...timers.add(clock.setTimeout(fire, ms))].pop(),
      clearTimeout: (timer: unknown) => timers.delete(timer) && clock.clearTimeout(timer),
    };
    const order = shop.client('ann', { clock: counting }).entity('orders', 'o-2');
    await shop.settle(order.create({ cents: 7 }));
    await shop.settle(order.ask(ADD));
    expect(order.getSnapshot()).toMatchObject({ context: { cents: 8 }, stale: true });
    expect([shop.requests, timers.size]).toEqual([['create', 'ask'], 0]);
  });
});

describe('the browser client never shows an older state after a newer one', () => {
  test('when the stream lags behind the replies', async () => {
    const shop = await WebNodes.open();
    const stream = gate(shop, 'watch');
    const order = shop.client('ann', { fetch: stream.fetch }).entity('orders', 'o-1');
    const cents = changes(order, centsOf);
    await shop.sim.advance(500);
    stream.hold();
    for (let n = 0; n < 3; n += 1) await shop.settle(order.ask(ADD));
    stream.release();
    await shop.sim.advance(500);
    expect(cents).toEqual(['loading', 0, 1, 2, 3]);
  });

  test('when the stream reports late that access had been revoked', async () => {
    const shop = await WebNodes.open();
    const stream = gate(shop, 'watch');
    const order = shop.client('ann', { fetch: stream.fetch }).entity('orders', 'o-1');
    const cents = changes(order, centsOf);
    await shop.sim.advance(500);
    stream.hold();
    for (const to of ['bob', 'ann']) {
      await shop.tell({ type: 'transfer', to });
      await shop.sim.advance(100);
    }
    await shop.settle(order.ask(ADD));
    stream.release();
    await shop.sim.advance(500);
    expect(cents).toEqual(['loading', 0, 1]);
  });

  test.each([
    ['a later state', (shop: WebNodes) => shop.ask('ann', ADD), [2]],
    [
      'the end of the right',
      (shop: WebNodes) => shop.tell({ type: 'transfer', to: 'bob' }),
      ['missing'],
    ],
    [
      'another life',
      async (shop: WebNodes) => {
        await shop.settle(shop.orders().forget('o-1'));
        await shop.sim.advance(100);
        await shop.settle(shop.orders().create('o-1', { owner: 'ann', cents: 50 }));
      },
      ['missing', 50],
    ],
  ])('when a delayed reply arrives after the stream has reported %s', async (_, change, last) => {
    const shop = await WebNodes.open();
    const answers = gate(shop, 'ask');
    const order = shop.client('ann', { fetch: answers.fetch }).entity('orders', 'o-1');
    const cents = changes(order, centsOf);
    await shop.sim.advance(500);
    answers.hold();
    const asked = order.ask(ADD);
    await shop.sim.advance(500);
    await change(shop);
    await shop.sim.advance(500);
    answers.release();
    expect(await shop.settle(asked)).toBe(1);
    expect(cents).toEqual(['loading', 0, 1, ...last]);
  });
});

describe('an event from the browser client', () => {
  test('that is sent while offline is queued, and runs once and in order after reconnecting', async () => {
    const shop = await WebNodes.open();
    const { navigator } = browser();
    const order = shop.client('ann').entity('orders', 'o-1');
    navigator.onLine = false;
    order.send(ADD);
    order.send({ type: 'pay' });
    await shop.sim.advance(10_000);
    expect([shop.requests, order.getSnapshot().pending]).toEqual([[], [ADD, { type: 'pay' }]]);
    navigator.onLine = true;
    await shop.sim.advance(6_000);
    expect(order.getSnapshot()).toMatchObject({
      value: { paid: 'packing' },
      context: { cents: 1 },
      pending: [],
    });
  });

  test('runs although `navigator.onLine` is false, if the server answers', async () => {
    const shop = await WebNodes.open();
    browser().navigator.onLine = false;
    const fetch = (url: string, init: RequestInit) => shop.api()(new Request(url, init));
    const order = shop.client('ann', { fetch }).entity('orders', 'o-1');
    expect(await shop.settle(order.ask(ADD))).toBe(1);
  });

  test('that is redirected to a login service that a browser cannot reach is `unauthenticated`', async () => {
    const shop = await WebNodes.open();
    browser();
    const fetch = async (_: string, { redirect }: RequestInit) => {
      if (redirect !== 'manual') throw new TypeError('Failed to fetch');
      return Object.defineProperty(Response.error(), 'type', { value: 'opaqueredirect' });
    };
    const asked = shop.client('ann', { fetch }).entity('orders', 'o-1').ask(ADD);
    await expect(shop.settle(asked)).rejects.toMatchObject({
      reason: 'unauthenticated',
      cause: { message: 'The request was redirected to another origin, probably for a login' },
    });
  });

  test('rejects after 30 s offline, and never runs later', async () => {
    const shop = await WebNodes.open();
    const { navigator } = browser();
    navigator.onLine = false;
    const began = shop.sim.clock.now();
    const asked = shop.client('ann').entity('orders', 'o-1').ask(ADD);
    await expect(shop.settle(asked)).rejects.toMatchObject({ reason: 'timeout', delivered: 'no' });
    expect(shop.sim.clock.now() - began).toBe(30_000);
    navigator.onLine = true;
    await shop.sim.advance(30_000);
    expect(shop.requests).toEqual([]);
  });

  test('that gets status 502 seven times in a row succeeds in less than 6 s', async () => {
    const shop = await WebNodes.open();
    let losses = 7;
    const fetch = async (url: string, init: RequestInit) =>
      losses-- > 0 ? new Response(null, { status: 502 }) : shop.fetch(url, init);
    const began = shop.sim.clock.now();
    expect(await shop.settle(shop.client('ann', { fetch }).entity('orders', 'o-1').ask(ADD))).toBe(
      1,
    );
    expect(shop.sim.clock.now() - began).toBeLessThan(6_000);
  });

  test('still runs if `send` gets null as its options', async () => {
    const shop = await WebNodes.open();
    const order = shop.client('ann').entity('orders', 'o-1');
    order.send(ADD, null as never);
    await shop.sim.advance(500);
    expect(await shop.stored()).toMatchObject({ cents: 1 });
  });
});

describe('the connection of the browser client', () => {
  test('does not run into `streamsPerCaller` behind a proxy that keeps closed streams open', async () => {
    const shop = await WebNodes.open({ limits: { streamsPerCaller: 2 } });
    const fetch = (url: string, init: RequestInit) =>
      shop.api()(new Request(url, { ...init, signal: null }));
    const client = shop.client('ann', { fetch });
    for (const key of ['o-2', 'o-3', 'o-4', 'o-1']) {
      client.entity('orders', key).subscribe(() => {});
      await shop.sim.advance(200);
    }
    expect(client.entity('orders', 'o-1').getSnapshot().status).toBe('active');
    expect(shop.errors).toEqual([]);
  });

  test('is one stream for all entities, also for components that mount twice', async () => {
    const shop = await WebNodes.open();
    const client = shop.client('ann');
    const statuses = changes(client.connection, ({ status }) => status);
    const mount = () =>
      Array.from({ length: 30 }, (_, n) => client.entity('orders', `o-${n}`).subscribe(() => {}));
    for (const { unsubscribe } of mount()) unsubscribe();
    const mounted = mount();
    await shop.sim.advance(5_000);
    expect(shop.requests).toEqual(['watch']);
    for (const { unsubscribe } of mounted) unsubscribe();
    await shop.sim.advance(120_000);
    expect([shop.requests, statuses]).toEqual([['watch'], ['idle', 'connecting', 'live', 'idle']]);
    expect(client.entity('orders', 'o-1').getSnapshot().stale).toBe(true);
  });

  test('keeps the reason `unauthenticated` after its last subscriber has left, until `reconnect`', async () => {
    const shop = await WebNodes.open();
    const client = shop.client('ann', { fetch: async () => new Response(null, { status: 401 }) });
    const subscription = client.entity('orders', 'o-1').subscribe(() => {});
    await shop.sim.advance(1_000);
    subscription.unsubscribe();
    await shop.sim.advance(60_000);
    expect(client.connection.getSnapshot()).toEqual({ status: 'idle', reason: 'unauthenticated' });
    client.reconnect();
    expect(client.connection.getSnapshot()).toEqual({ status: 'idle' });
  });

  test.each([401, 503])(
    'is idle without a reason after the status %i, unless the login is still refused',
    async (status) => {
      const shop = await WebNodes.open();
      let refusals = status === 401 ? 1 : Infinity;
      const fetch = async (url: string, init: RequestInit) =>
        refusals-- > 0 ? new Response(null, { status }) : shop.fetch(url, init);
      const client = shop.client('ann', { fetch });
      const subscription = client.entity('orders', 'o-1').subscribe(() => {});
      await shop.sim.advance(5_000);
      subscription.unsubscribe();
      await shop.sim.advance(60_000);
      expect(client.connection.getSnapshot()).toEqual({ status: 'idle' });
    },
  );

  test('reopens an expired stream without emitting a snapshot, and marks the state as `stale` while the server refuses it', async () => {
    const shop = await WebNodes.open();
    const client = shop.client('ann');
    const snapshots = changes(client.entity('orders', 'o-1'), (snapshot) => snapshot);
    await shop.sim.advance(130_000);
    expect([shop.requests.length, snapshots.length]).toEqual([3, 2]);
    shop.api().close();
    await shop.sim.advance(1_000);
    expect(client.connection.getSnapshot()).toEqual({ status: 'offline', reason: 'unavailable' });
    expect(snapshots.at(-1)).toMatchObject({ stale: true, context: { cents: 0 } });
  });

  test('goes offline and reconnects when its stream falls silent', async () => {
    const shop = await WebNodes.open({ nodes: 2 });
    const client = shop.client('ann');
    const statuses = changes(client.connection, ({ status }) => status);
    client.entity('orders', 'o-1').subscribe(() => {});
    await shop.sim.advance(1_000);
    shop.sim.freeze('n1');
    await shop.sim.advance(32_000);
    expect(statuses).toEqual(['idle', 'connecting', 'live', 'offline', 'live']);
    shop.sim.thaw('n1');
  });

  test('falls back to polling behind a proxy that buffers the whole response', async () => {
    const shop = await WebNodes.open();
    const fetch = async (url: string, init: RequestInit) =>
      new Response(await (await shop.fetch(url, init)).text());
    const client = shop.client('ann', { fetch });
    const cents = changes(client.entity('orders', 'o-1'), centsOf);
    await shop.sim.advance(5_000);
    await shop.ask('ann', ADD);
    await shop.sim.advance(2_000);
    expect([client.connection.getSnapshot().status, cents]).toEqual(['polling', ['loading', 0, 1]]);
  });

  test('keeps its stream while one large frame takes longer than two ping intervals to arrive', async () => {
    const shop = await WebNodes.open();
    await shop.tell({ type: 'note', text: 'x'.repeat(40_000) });
    const fetch = async (url: string, init: RequestInit) => {
      const slow = new TransformStream<Uint8Array>({
        async transform(chunk, controller) {
          for (let at = 0; at < chunk.length; at += 1_000) {
            await new Promise<void>((resolve) => shop.sim.clock.setTimeout(resolve, 1_000));
            controller.enqueue(chunk.subarray(at, at + 1_000));
          }
        },
      });
      return new Response((await shop.fetch(url, init)).body?.pipeThrough(slow));
    };
    const cents = changes(shop.client('ann', { fetch }).entity('orders', 'o-1'), centsOf);
    await shop.sim.advance(45_000);
    expect([cents, shop.requests]).toEqual([['loading', 0], ['watch']]);
  });

  test('reports an error from `headers`, which prevents the request', async () => {
    const shop = await WebNodes.open();
    const cause = new Error('The token cannot be renewed');
    const client = shop.client('ann', { headers: () => Promise.reject(cause) });
    client.entity('orders', 'o-1').subscribe(() => {});
    await shop.sim.advance(1_000);
    expect(client.connection.getSnapshot()).toEqual({ status: 'offline', cause });
  });

  test('sends no poll immediately after the tab is hidden, because the tab may be closing', async () => {
    const shop = await WebNodes.open();
    const { document } = browser();
    shop
      .client('ann')
      .entity('orders', 'o-1')
      .subscribe(() => {});
    await shop.sim.advance(1_000);
    document.hidden = true;
    document.dispatchEvent(new Event('visibilitychange'));
    await shop.sim.advance(800);
    expect(shop.requests).toEqual(['watch']);
  });
});

describe('after the user of a page changes, the browser client', () => {
  test.each([
    ['bob', 'missing'],
    ['', 'loading'],
  ])(
    'shows the user "%s" no state of the previous user, not even of entities without subscribers',
    async (next, shown) => {
      const shop = await WebNodes.open();
      browser();
      let user = 'ann';
      const client = shop.client(() => user);
      const [watched, other] = [client.entity('orders', 'o-1'), client.entity('orders', 'o-2')];
      watched.subscribe(() => {});
      await shop.settle(other.create({ cents: 7 }));
      await shop.sim.advance(1_000);
      user = next;
      await shop.sim.advance(60_000);
      expect([watched.getSnapshot(), other.getSnapshot()].map(centsOf)).toEqual([shown, 'loading']);
    },
  );

  test("shows the new user's view immediately after `reconnect`", async () => {
    const shop = await WebNodes.open();
    let user = 'ann';
    const client = shop.client(() => user);
    const cents = changes(client.entity('orders', 'o-1'), centsOf);
    await shop.sim.advance(500);
    user = 'bob';
    client.reconnect();
    await shop.sim.advance(500);
    expect(cents).toEqual(['loading', 0, 'loading', 'missing']);
  });

  test.each([true, false])(
    'does not run a queued event of the previous user (entity has a subscriber: %s)',
    async (isWatched) => {
      const shop = await WebNodes.open();
      const { navigator } = browser();
      let user = 'ann';
      const client = shop.client(() => user);
      const order = client.entity('orders', 'o-1');
      if (isWatched) order.subscribe(() => {});
      await shop.sim.advance(500);
      navigator.onLine = false;
      const asked = order.ask(ADD).catch((error) => error);
      await shop.tell({ type: 'transfer', to: 'bob' });
      user = 'bob';
      if (!isWatched) client.reconnect();
      navigator.onLine = true;
      expect(await shop.settle(asked)).toMatchObject({ reason: 'other_caller', delivered: 'no' });
      expect(await shop.stored()).toMatchObject({ cents: 0 });
    },
  );

  test('does not send an event of the previous user that was waiting for its auth headers', async () => {
    const shop = await WebNodes.open();
    let logIn = (_: { user: string }) => {};
    const token = new Promise<{ user: string }>((resolve) => {
      logIn = resolve;
    });
    const client = shop.client('', { headers: () => token });
    const asked = client.entity('orders', 'o-1').ask(ADD);
    await shop.tell({ type: 'transfer', to: 'bob' });
    logIn({ user: 'bob' });
    client.reconnect();
    const failure = { reason: 'other_caller', delivered: 'no' };
    await expect(shop.settle(asked)).rejects.toMatchObject(failure);
    expect(shop.requests).toEqual([]);
  });
});

test('the browser client does not send events that have timed out while they were queued behind an unanswered one', async () => {
  const shop = await WebNodes.open();
  let requests = 0;
  const fetch = (_: string, { signal }: RequestInit) => {
    requests += 1;
    return new Promise<Response>((_, reject) => signal?.addEventListener('abort', reject));
  };
  const order = shop.client('ann', { fetch, timeoutMs: 10_000 }).entity('orders', 'o-1');
  const delivered: string[] = [];
  for (let click = 0; click < 3; click += 1) {
    order.ask(ADD).catch((error) => delivered.push(error.delivered));
    await shop.sim.advance(1);
  }
  await shop.sim.advance(10_000);
  expect([delivered, requests]).toEqual([['maybe', 'no', 'no'], 1]);
});

test('after the computer wakes from sleep, the browser client sends no event whose timeout passed during the sleep', async () => {
  const shop = await WebNodes.open();
  const { clock } = shop.sim;
  /** The timers of a browser pause during the sleep, while its date advances. */
  const own = createSimulation({ seed: 1, nodes: 1 });
  onTestFinished(() => own.dispose());
  const sleepy = {
    wallNow: () => clock.wallNow(),
    setTimeout: own.clock.setTimeout.bind(own.clock),
    clearTimeout: own.clock.clearTimeout.bind(own.clock),
  };
  let losses = 1;
  const fetch = async (url: string, init: RequestInit) => {
    const response = await shop.fetch(url, init);
    return losses-- > 0 ? Promise.reject(new TypeError('fetch failed')) : response;
  };
  const order = shop.client('ann', { clock: sleepy, fetch }).entity('orders', 'o-1');
  const outcomes: unknown[] = [];
  for (const cents of [1, 10]) {
    const asked = order.ask({ type: 'add', cents });
    void asked.catch((error) => [error.reason, error.delivered]).then((end) => outcomes.push(end));
  }
  await shop.sim.advance(120_000);
  await own.advance(1_000);
  await shop.sim.advance(1_000);
  expect([await shop.stored(), outcomes]).toMatchObject([
    { cents: 1 },
    [
      ['timeout', 'maybe'],
      ['timeout', 'no'],
    ],
  ]);
});

describe('a server-rendered state that is passed as `initial`', () => {
  test('is shown until the stream delivers a state, and is ignored for another key', async () => {
    const shop = await WebNodes.open();
    const initial = await firstOf(shop, 'ann');
    await shop.ask('ann', ADD);
    browser();
    const client = shop.client('ann');
    const cents = changes(client.entity('orders', 'o-1', { initial }), centsOf);
    await shop.sim.advance(500);
    expect(cents).toEqual([0, 1]);
    expect(client.entity('orders', 'o-2', { initial }).getSnapshot().status).toBe('loading');
  });

  test('is ignored after `reconnect`, because it may belong to the previous user', async () => {
    const shop = await WebNodes.open();
    const initial = await firstOf(shop, 'ann');
    browser();
    const client = shop.client('bob');
    client.reconnect();
    expect(client.entity('orders', 'o-1', { initial }).getSnapshot().status).toBe('loading');
  });

  test('is not cached by a client on the server, which renders pages for all users', async () => {
    const shop = await WebNodes.open();
    const client = shop.client('');
    const shown = [await firstOf(shop, 'ann'), await firstOf(shop, 'bob'), undefined].map(
      (initial) => centsOf(client.entity('orders', 'o-1', { initial }).getSnapshot()),
    );
    expect([shown, shop.requests]).toEqual([[0, 'missing', 'loading'], []]);
  });
});
