/**
 * Methods that block the thread. They advance the replica's clock instead of taking real time, and
 * that clock stands still otherwise, so that a busy host cannot use up a slice.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import type { ClusterConfig, ServiceMethod } from '../../src/index.ts';
import type { Clock } from '../../src/ports.ts';
import { systemClock } from '../../src/system/clock.ts';
import { LocalNode } from '../support/local-node.ts';

const MINUTE = 60_000;
/** A timer with this delay fires as soon as methods have blocked for that long. */
const STOP_LIMIT_MS = 31_000;

async function blocking(
  methods: Record<string, ServiceMethod>,
  config: Partial<ClusterConfig> = {},
  concurrency?: number,
) {
  let blockedMs = 0;
  const longTimers = new Set<{ at: number; fire(): void }>();
  const clock: Clock = {
    ...systemClock,
    now: () => blockedMs,
    setTimeout(fire, delayMs) {
      if (delayMs !== STOP_LIMIT_MS) return systemClock.setTimeout(fire, delayMs);
      longTimers.add({ at: blockedMs + delayMs, fire });
      return null;
    },
  };
  const { cluster } = await LocalNode.start({ nodeName: 'replica', ...config }, { clock });
  const block = (ms: number) => {
    blockedMs += ms;
    for (const timer of longTimers)
      if (timer.at <= blockedMs && longTimers.delete(timer)) setImmediate(timer.fire);
  };
  const replica = await cluster.actors.serve('shop', methods, { concurrency });
  const shop = cluster.actors.service('shop');
  const burst = (count: number, timeoutMs: number, input: (id: number) => unknown = (id) => id) =>
    Promise.all(
      Array.from({ length: count }, (_, id) =>
        shop.ask('work', input(id), { timeoutMs }).catch(({ reason }) => reason),
      ),
    );
  return { block, burst, cluster, replica, shop };
}

test('a burst of blocking calls runs in order, and lets the event loop turn between slices', async () => {
  const order: unknown[] = [];
  const { block, burst } = await blocking({
    work(id) {
      if (id === 0) setImmediate(() => order.push('turn'));
      order.push(id);
      block(MINUTE);
    },
  });
  await burst(3, 10 * MINUTE);
  expect(order).toEqual([0, 'turn', 1, 2]);
});

test('`call.timeoutMs` includes the wait, and a call that expires in the line never starts', async () => {
  const minutesLeft: number[] = [];
  const { block, burst } = await blocking({
    work(_, { timeoutMs }) {
      minutesLeft.push(Math.round(timeoutMs / MINUTE));
      block(4 * MINUTE);
    },
  });
  const outcomes = await burst(6, 10 * MINUTE);
  // The calls behind the first are read only when it has ended.
  expect(minutesLeft).toEqual([10, 10, 6, 2]);
  expect(outcomes.slice(4)).toEqual(['timeout', 'timeout']);
});

test('`maxWaitMs` does not refuse a call that has its slot, and waits for the thread', async () => {
  const gate = new EventEmitter();
  const { block, cluster } = await blocking({ work() {} });
  const methods = {
    work: async (waits: boolean) => (waits ? void (await once(gate, 'open')) : 'ran'),
    stall() {
      gate.emit('open');
      block(MINUTE);
    },
  };
  await cluster.actors.serve('shop', methods, {
    ifServed: 'replace',
    concurrency: { work: 1 },
    maxWaitMs: STOP_LIMIT_MS,
  });
  const shop = cluster.actors.service('shop', { timeoutMs: 10 * MINUTE });
  const calls = [shop.ask('work', true), shop.ask('work', false), shop.ask('stall')];
  expect(await Promise.all(calls)).toEqual([undefined, 'ran', undefined]);
});

test('a full line refuses nothing, but runs its oldest calls without a pause', async () => {
  const order: unknown[] = [];
  const { block, burst } = await blocking(
    {
      work(id) {
        if (id === 0) setImmediate(() => order.push('turn'));
        order.push(id);
        block(MINUTE);
      },
    },
    { limits: { maxDataQueueBytes: 16_384, maxMessageBytes: 8_192 } },
  );
  // 63 calls fill the line, because each counts for 512 bytes besides its message.
  expect(new Set(await burst(100, 1_000 * MINUTE))).toEqual(new Set([undefined]));
  expect(order.indexOf('turn')).toBe(37);
});

test('the line keeps its pauses when a caller has reached `maxPendingAsks`', async () => {
  const order: unknown[] = [];
  const { block, burst } = await blocking(
    {
      async work(id) {
        if (id === 0) setImmediate(() => order.push('turn'));
        order.push(id);
        block(MINUTE);
      },
    },
    { limits: { maxPendingAsks: 5 } },
  );
  await burst(5, 10 * MINUTE);
  expect(order).toEqual([0, 'turn', 1, 2, 3, 4]);
});

test.each([
  ['in slices', false],
  ['in a stop', true],
])('quick `async` calls that leave the line %s do not fill the mailbox', async (_, stops) => {
  const stopped: Promise<void>[] = [];
  const { block, burst, replica } = await blocking(
    {
      async work(id) {
        if (id === 0) block(MINUTE);
        if (id === 0 && stops) stopped.push(replica.stop({ timeoutMs: MINUTE }));
        return id;
      },
    },
    { limits: { maxMailbox: 3 } },
  );
  expect(await burst(20, 10 * MINUTE)).toEqual([...Array(20).keys()]);
  await Promise.all(stopped);
});

test.each([
  ['quick', ['done', 'done', 'done', 'done']],
  ['slow', ['done', 'done', 'busy', 'busy']],
])('a %s method that fills its mailbox does not delay other methods', async (method, expected) => {
  const gate = new EventEmitter();
  const order: string[] = [];
  const { block, shop } = await blocking(
    {
      quick: async () => 'done',
      slow: () => once(gate, 'open').then(() => 'done'),
      pause: () => block(MINUTE),
      first: () => void setImmediate(() => order.push('turn')),
      last: () => order.push('last') && gate.emit('open'),
    },
    { limits: { maxMailbox: 2 } },
  );
  const ask = (name: string) =>
    shop.ask(name, 0, { timeoutMs: 100 * MINUTE }).catch(({ reason }) => reason);
  const outcomes = await Promise.all(['pause', 'first', ...Array(4).fill(method), 'last'].map(ask));
  expect([outcomes.slice(2, -1), order[0]]).toEqual([expected, 'last']);
});

test('a call that arrives in a stop runs after the older calls', async () => {
  const order: unknown[] = [];
  const { block, cluster, replica, shop } = await blocking({
    work: (id) => order.push(id) && block(MINUTE),
  });
  cluster.actors.behaviors.register('clerk', (message: string) => {
    if (message === 'stop') void replica.stop({ timeoutMs: 10 * MINUTE });
    else order.push(message);
  });
  const clerk = await cluster.actors.spawn('clerk');
  const ask = (id: number) => shop.ask('work', id, { timeoutMs: 10 * MINUTE });
  await Promise.all([ask(0), ask(1), clerk.send('stop'), ask(2), clerk.send('note')]);
  expect(order).toEqual([0, 'note', 1, 2]);
});

test('a call that arrives in a stop does not start if it expires behind older calls', async () => {
  const { block, cluster, replica, shop } = await blocking({ work: () => block(2 * MINUTE) });
  cluster.actors.behaviors.register('stopper', () => void replica.stop({ timeoutMs: 10 * MINUTE }));
  const stopper = await cluster.actors.spawn('stopper');
  const ask = (timeoutMs: number) =>
    shop.ask('work', 0, { timeoutMs }).catch(({ reason }) => reason);
  const older = [ask(10 * MINUTE), ask(10 * MINUTE)];
  stopper.send('stop');
  expect(await Promise.all([...older, ask(MINUTE)])).toEqual([undefined, undefined, 'timeout']);
});

test('a call whose caller cancels it early still runs from the line, and then sees the abort', async () => {
  const seen: string[] = [];
  const user = new AbortController();
  const { block, shop } = await blocking({
    work() {
      block(MINUTE);
      user.abort();
    },
    poll(_, { signal }) {
      seen.push(`starts, aborted: ${signal.aborted}`);
      return new Promise(() => signal.addEventListener('abort', () => seen.push('aborted')));
    },
  });
  const options = { timeoutMs: 10 * MINUTE, signal: user.signal };
  await Promise.allSettled([shop.ask('work', 0, options), shop.ask('poll', 0, options)]);
  await expect.poll(() => seen).toEqual(['starts, aborted: false', 'aborted']);
});

test('a call that is cancelled after half of its timeout still runs from the line', async () => {
  const ran: unknown[] = [];
  const user = new AbortController();
  const { block, shop } = await blocking({
    work(id) {
      ran.push(id);
      block(id === 1 ? 6 * MINUTE : MINUTE);
      if (id === 1) user.abort();
    },
  });
  const options = { timeoutMs: 10 * MINUTE, signal: user.signal };
  await Promise.allSettled([0, 1, 2].map((id) => shop.ask('work', id, options)));
  await expect.poll(() => ran).toEqual([0, 1, 2]);
});

test('the calls in the line start the new methods once `serve` has replaced the old ones', async () => {
  const reloads: Promise<unknown>[] = [];
  const { block, burst, cluster } = await blocking({
    work(id) {
      if (id === 1)
        reloads.push(cluster.actors.serve('shop', { work: () => 'new' }, { ifServed: 'replace' }));
      block(MINUTE);
      return 'old';
    },
  });
  expect(await burst(4, 10 * MINUTE)).toEqual(['old', 'old', 'new', 'new']);
  await Promise.all(reloads);
});

test('a call from the line fails, and the node stays up, if it throws a revoked proxy', async () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const { block, burst } = await blocking({
    work() {
      block(MINUTE);
      throw proxy;
    },
  });
  expect(await burst(2, 10 * MINUTE)).toEqual(['failed', 'failed']);
});

test('a generator that only computes lets the event loop turn between its items', async () => {
  const order: unknown[] = [];
  const { block, shop } = await blocking({
    async *rows() {
      setImmediate(() => order.push('turn'));
      for (let id = 0; id < 6; id += 1) {
        block(MINUTE);
        yield order.push(id);
      }
    },
  });
  for await (const _ of shop.stream('rows', 0, { timeoutMs: 100 * MINUTE }));
  expect(order).toEqual([0, 1, 2, 'turn', 3, 4, 5]);
});

describe.each(['replica', 'node'] as const)('when a %s stops with a backlog', (subject) => {
  /** Stops in the second call. Each call outlasts a slice, and also the limit of the stop. */
  async function stopping(then: (id: unknown) => unknown, concurrency?: number) {
    const stops: Promise<void>[] = [];
    const work = (id: unknown) => {
      if (id === 1)
        stops.push(
          subject === 'node'
            ? node.cluster.stop()
            : node.replica.stop({ timeoutMs: STOP_LIMIT_MS }),
        );
      node.block(MINUTE);
      return then(id);
    };
    const node = await blocking({ work }, { leaveTimeoutMs: STOP_LIMIT_MS }, concurrency);
    return { ...node, stopped: () => Promise.all(stops) };
  }

  test('the whole backlog runs, and the event loop turns after each slice', async () => {
    const order: unknown[] = [];
    const { burst, stopped } = await stopping((id) => {
      setImmediate(() => order.push('turn'));
      order.push(id);
    });
    const outcomes = await burst(5, 10 * MINUTE);
    await stopped();
    expect(order.slice(0, 9)).toEqual([0, 'turn', 1, 'turn', 2, 'turn', 3, 'turn', 4]);
    expect(new Set(outcomes)).toEqual(new Set([undefined]));
  });

  test('the time limit counts from the start of the last call', async () => {
    const { burst, stopped } = await stopping((id) => sleep(30, id));
    expect(await burst(5, 10 * MINUTE)).toEqual([0, 1, 2, 3, 4]);
    await stopped();
  });

  test('a backlog that waits for slots runs too, although the line is empty at times', async () => {
    // The calls of each wave end together, so those of the next one have to wait for the thread.
    const waves = [0, 1, 2].map(() => new EventEmitter());
    const wave = (id: number) => {
      const gate = waves[Math.floor(id / 8)] ?? new EventEmitter();
      if (id % 8 === 7) setTimeout(() => gate.emit('end'), 30);
      return once(gate, 'end').then(() => id);
    };
    const { burst, stopped } = await stopping((id) => wave(Number(id)), 8);
    expect(await burst(24, 100 * MINUTE)).toEqual([...Array(24).keys()]);
    await stopped();
  });

  test('calls whose caller has left still run', async () => {
    const ran: unknown[] = [];
    const user = new AbortController();
    const { shop, stopped } = await stopping((id) => {
      user.abort();
      ran.push(id);
    });
    const options = { timeoutMs: 100 * MINUTE, signal: user.signal };
    await Promise.allSettled([0, 1, 2, 3, 4].map((id) => shop.ask('work', id, options)));
    await expect.poll(() => ran.length).toBeGreaterThan(1);
    await stopped();
    expect(ran).toEqual([0, 1, 2, 3, 4]);
  });
});

test('calls that are in transit when a replica stops run although they outlast its limit', async () => {
  const { block, burst, replica } = await blocking({
    work(id) {
      block(MINUTE);
      return id;
    },
  });
  const outcomes = burst(5, 10 * MINUTE);
  await replica.stop({ timeoutMs: STOP_LIMIT_MS });
  expect(await outcomes).toEqual([0, 1, 2, 3, 4]);
});

test('after a backlog, a node still has its whole time limit for moving shards', async () => {
  const order: string[] = [];
  const stops: Promise<void>[] = [];
  const { block, burst, cluster } = await blocking({
    work(id) {
      if (id === 1) stops.push(cluster.stop());
      block(MINUTE);
    },
  });
  const calls = burst(5, 10 * MINUTE);
  const soon = (what: string) => sleep(30).then(() => order.push(what));
  ActorsOwner.internals(cluster.actors)?.actors.node.departures.add({
    ...{ isIdle: false, unfinished: 0, hasStates: false },
    leave: () => calls.then(() => soon('moved')),
    close() {
      order.push('closing');
      return soon('closed');
    },
  });
  await calls;
  await Promise.all(stops);
  expect(order).toEqual(['moved', 'closing', 'closed']);
});

test('a node stops although its own calls keep the line filled', async () => {
  const stops: Promise<void>[] = [];
  let count = 0;
  const { block, cluster, shop } = await blocking({
    work() {
      count += 1;
      if (count === 5) stops.push(cluster.stop());
      block(MINUTE);
    },
  });
  const caller = async () => {
    while (count < 1_000) await shop.ask('work', 0, { timeoutMs: 100 * MINUTE });
  };
  await Promise.allSettled([caller(), caller(), caller(), caller()]);
  await Promise.all(stops);
  expect(count).toBeLessThan(1_000);
});

test('a call from the line does not see the AsyncLocalStorage context of the call before it', async () => {
  const users = new AsyncLocalStorage<string>();
  onTestFinished(() => users.disable());
  const { block, burst } = await blocking({
    work(id) {
      const before = users.getStore() ?? 'none';
      users.enterWith('ann');
      if (id === 0) block(MINUTE);
      return before;
    },
  });
  expect(await burst(4, 10 * MINUTE)).toEqual(['none', 'none', 'none', 'none']);
});

test('only the calls that have started count towards `maxPendingAsks` of the replica', async () => {
  const gate = new EventEmitter();
  const replica = await LocalNode.start({ nodeName: 'replica', limits: { maxPendingAsks: 2 } });
  const seeds = [replica.cluster.getLocalNodeId()];
  const { cluster } = await LocalNode.start({ nodeName: 'caller', seeds });
  const methods = { turn: async () => 'done', hang: () => once(gate, 'open').then(() => 'done') };
  await replica.cluster.actors.serve('shop', methods, { concurrency: { turn: 1 } });
  const shop = cluster.actors.service('shop');
  const ask = (method: string) => shop.ask(method).catch(({ reason }) => reason);
  expect(await Promise.all(Array(5).fill('turn').map(ask))).toEqual(Array(5).fill('done'));

  const hanging = [ask('hang'), ask('hang')];
  // On a slow host, the second call first waits for the next slice.
  await expect.poll(() => gate.listenerCount('open')).toBe(2);
  expect(await ask('turn')).toBe('busy');
  gate.emit('open');
  await Promise.all(hanging);
});

describe('when a node stops while a promise of `waitUntil` is pending', () => {
  async function held() {
    const node = await blocking(
      { work: () => node.block(MINUTE), stop: () => void stops.push(node.cluster.stop()) },
      { leaveTimeoutMs: STOP_LIMIT_MS },
    );
    const [stops, gate]: [Promise<void>[], EventEmitter] = [[], new EventEmitter()];
    node.cluster.waitUntil(once(gate, 'open'));
    const options = { node: node.cluster.getLocalNodeId(), timeoutMs: 100 * MINUTE };
    const ask = (method: string) => node.shop.ask(method, 0, options);
    return { ...node, ask, gate, stopped: () => Promise.all(stops) };
  }

  test('it answers calls that name it after a backlog that has outlasted `leaveTimeoutMs`', async () => {
    const { ask, gate, stopped } = await held();
    onTestFinished(() => void gate.emit('open'));
    await Promise.all(['work', 'stop', 'work', 'work'].map(ask));
    await expect(ask('stop')).resolves.toBeUndefined();
    gate.emit('open');
    await stopped();
  });

  test('calls that arrive during the stop do not extend its limit', async () => {
    const { ask, block, cluster, stopped } = await held();
    await ask('stop');
    block(1);
    await Promise.allSettled(['work', 'work'].map(ask));
    await stopped();
    expect(cluster.getStatus()).toBe('stopped');
  });
});

test('`maxWaitMs: Infinity` does not limit the wait for a slot', async () => {
  const { burst, cluster } = await blocking({ work() {} });
  const options = { concurrency: 1, maxWaitMs: Number.POSITIVE_INFINITY };
  await cluster.actors.serve(
    'shop',
    { work: (id: number) => sleep(20, id) },
    { ...options, ifServed: 'replace' },
  );
  expect(await burst(2, MINUTE)).toEqual([0, 1]);
});
