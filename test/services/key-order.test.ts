/** The order of one node's calls with a key, while the replicas change. */
import { EventEmitter, once } from 'node:events';
import { filter, firstValueFrom } from 'rxjs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import type { ClusterConfig, ServiceAskOptions } from '../../src/index.ts';
import { systemClock } from '../../src/system/clock.ts';
import { LocalNode } from '../support/local-node.ts';
import { simulated } from './simulated.ts';

const timeoutMs = 600_000;

/** The line of the replica `first` stays paused after the call `block`, until `resume`. */
async function withBacklog(config: Partial<ClusterConfig> = {}) {
  const state = { blockedMs: 0, paused: null as (() => void)[] | null };
  const clock = {
    ...systemClock,
    now: () => systemClock.now() + state.blockedMs,
    endOfPoll: (run: () => void) =>
      void (state.paused ? state.paused.push(run) : setImmediate(run)),
  };
  const caller = await LocalNode.start({ nodeName: 'caller', ...config });
  const join = (nodeName: string, ports = {}) =>
    LocalNode.start({ nodeName, seeds: [caller.id], leaveTimeoutMs: timeoutMs }, ports);
  const [first, other] = [await join('first', { clock }), await join('other')];
  const started: string[] = [];
  const gate = new EventEmitter();
  const methodsOf = (name: string) => ({
    owner: () => name,
    note: (what: unknown) => void started.push(`${what} on ${name}`),
    mark: (what: unknown) => void started.push(`${what} on ${name}`),
    limited: (what: unknown) => void started.push(`${what} on ${name}`),
    hang: () => once(gate, 'open'),
    block() {
      state.paused = [];
      // This ends even the longest time slice.
      state.blockedMs += 600;
    },
  });
  const replica = await first.cluster.actors.serve('shop', methodsOf('first'), {
    concurrency: { limited: 9 },
  });
  const serveOther = () => other.cluster.actors.serve('shop', methodsOf('other'));
  const dropNote = () => {
    const { note: _, ...rest } = methodsOf('first');
    return first.cluster.actors.serve('shop', rest, { ifServed: 'replace' });
  };
  /** A node with entities stays in the group of a method that no other replica has. */
  const addEntitiesAndOwnMethod = async () => {
    const kind = defineKind({ name: 'carts', machine: createMachine({}) });
    await entities(first.cluster, kind, { store: memoryStore() }).create('c');
    await first.cluster.actors.serve(
      'shop',
      {
        ...methodsOf('first'),
        own: () => once(gate, 'open'),
      },
      { ifServed: 'replace' },
    );
  };
  const otherReplica = await serveOther();
  const shop = caller.cluster.actors.service('shop', { timeoutMs });
  const keys: string[] = [];
  for (let key = 0; keys.length < 2 && key < 200; key += 1) {
    if ((await shop.ask('owner', 0, { by: { key: `${key}` } })) === 'first') keys.push(`${key}`);
  }
  const [key = '', otherKey = ''] = keys;
  const resume = () => {
    const runs = state.paused ?? [];
    state.paused = null;
    for (const run of runs) run();
    gate.emit('open');
  };
  onTestFinished(resume);
  const ask = (method: string, what?: unknown, options: ServiceAskOptions = {}) =>
    shop.ask(method, what, { by: { key }, ...options });
  /** The reply to any ask shows that the earlier calls have arrived. */
  const arrived = async () => {
    for (const { cluster } of [caller, other])
      await cluster.actors.spawn('none', { on: first.cluster.getLocalNodeId() }).catch(() => {});
  };
  /** Resolves once the caller knows that the replica has withdrawn. */
  const stop = async (subject: string) => {
    await arrived();
    if (subject === 'node with a promise') {
      first.cluster.waitUntil(once(gate, 'open'));
      void first.cluster.stop();
      return arrived();
    }
    void (subject === 'node' ? first.cluster.stop() : replica.stop({ timeoutMs }));
    await firstValueFrom(shop.replicas$.pipe(filter(({ length }) => length === 1)));
  };
  return {
    addEntitiesAndOwnMethod,
    ask,
    arrived,
    dropNote,
    key,
    other,
    otherKey,
    otherReplica,
    resume,
    serveOther,
    started,
    stop,
  };
}

describe.each(['replica', 'node', 'node with a promise'])('while a %s stops', (subject) => {
  test('a newer call waits until the backlog of its key has started, but other keys do not', async () => {
    const { ask, otherKey, resume, started, stop } = await withBacklog();
    await ask('block');
    const earlier = [ask('note', 1).then(() => ask('note', 5)), ask('note', 2)];
    await stop(subject);
    const input = [3];
    const newer = [ask('note', input), ask('note', 4)];
    input[0] = -1;
    await ask('note', 'another key', { by: { key: otherKey } });
    resume();
    await Promise.all([...earlier, ...newer]);
    expect(started).toEqual([
      'another key on other',
      '1 on first',
      '2 on first',
      '3 on other',
      '4 on other',
      '5 on other',
    ]);
  });

  test("a newer call waits neither for a running call of its key, nor for another node's backlog", async () => {
    const { ask, key, other, resume, stop } = await withBacklog();
    const running = ask('hang');
    await ask('block');
    const foreign = other.cluster.actors
      .service('shop')
      .ask('owner', 0, { by: { key }, timeoutMs });
    await stop(subject);
    expect(await ask('owner')).toBe('other');
    resume();
    expect([await foreign, await running]).toEqual(['first', []]);
  });
});

test('a newer call also waits if the oldest pending call has a method that only the stopping replica has', async () => {
  const { addEntitiesAndOwnMethod, ask, otherKey, resume, started, stop } = await withBacklog();
  await addEntitiesAndOwnMethod();
  const own = ask('own');
  await ask('block');
  const earlier = ask('note', 1);
  await stop('node');
  const newer = ask('note', 2);
  await ask('note', 'another key', { by: { key: otherKey } });
  resume();
  await Promise.all([own, earlier, newer]);
  expect(started).toEqual(['another key on other', '1 on first', '2 on other']);
});

test('a call that comes back from a replica which is still listed waits for the earlier calls there', async () => {
  const { arrived, ask, dropNote, otherKey, resume, started } = await withBacklog();
  await ask('block');
  const calls = [ask('mark', 1), ask('note', 2)];
  await arrived();
  await dropNote();
  await ask('note', 'another key', { by: { key: otherKey } });
  resume();
  await Promise.all(calls);
  expect(started).toEqual(['another key on other', '1 on first', '2 on other']);
});

test('a call that a stop hands back does not wait for a later call of its key', async () => {
  const { ask, resume, started, stop } = await withBacklog();
  await ask('block');
  const [limited, later] = [ask('limited', 1), ask('note', 2)];
  await stop('replica');
  await limited;
  const newest = ask('limited', 3);
  resume();
  await Promise.all([later, newest]);
  expect(started).toEqual(['1 on other', '2 on first', '3 on other']);
});

test('a replica that joins gets a key once its backlog has started, and an idle key at once', async () => {
  const { ask, otherReplica, resume, serveOther, started } = await withBacklog();
  await otherReplica.stop();
  await ask('block');
  const keys = Array.from({ length: 60 }, (_, n) => n);
  const askAll = (round: string) =>
    keys.map((n) => ask('note', `${round} ${n}`, { by: { key: `${n}` } }));
  const earlier = askAll('earlier');
  await serveOther();
  const newer = askAll('newer');
  const idle = keys.map((n) => ask('owner', 0, { by: { key: `idle ${n}` } }));
  expect([await Promise.any(idle), started]).toEqual(['other', []]);
  resume();
  await Promise.all([...earlier, ...newer, ...idle]);
  expect(started.slice(0, 60)).toEqual(keys.map((n) => `earlier ${n} on first`));
  expect(started.some((call) => call.endsWith('on other'))).toBe(true);
});

describe('when a replica joins while calls wait for a slot on another', () => {
  async function withJoin() {
    const { sim, on, users, pause } = await simulated(3);
    const started: string[] = [];
    const methods = (n: number) => ({
      add: (id: unknown) => pause(started.push(`${id}`) && 60_000).then(() => n),
      owner: () => n,
    });
    const serve = (n: number) =>
      sim.settle(on(n).serve('users', methods(n), { concurrency: { add: 1 } }));
    await serve(2);
    const keys = Array.from({ length: 10 }, (_, n) => `key ${n}`);
    const askAll = (method: string, id: number) =>
      Promise.all(
        keys.map((key) =>
          users.ask(method, `${key}: ${id}`, { by: { key }, timeoutMs: 2_000_000 }),
        ),
      );
    askAll('add', 1).catch(() => {});
    await serve(3);
    return { askAll, sim, started };
  }

  test('the newer calls of their keys start after them, some on the new replica', async () => {
    const { askAll, sim, started } = await withJoin();
    expect(await sim.settle(askAll('add', 2), { withinMs: 1_500_000 })).toContain(3);
    const orders = Array.from({ length: 10 }, (_, n) =>
      started.filter((call) => call.startsWith(`key ${n}`)).map((call) => call.at(-1)),
    );
    expect(orders).toEqual(Array(10).fill(['1', '2']));
  });

  test('calls of a method without that slot do not wait for them', async () => {
    const { askAll, sim, started } = await withJoin();
    expect(await sim.settle(askAll('owner', 0))).toContain(3);
    expect(started).toEqual(['key 0: 1']);
  });

  test('newer calls stop waiting when that node becomes suspect, before it is down', async () => {
    const { askAll, sim, started } = await withJoin();
    askAll('add', 2).catch(() => {});
    await sim.advance(100);
    sim.freeze('n2');
    for (let ms = 0; ms < 60_000 && started.length === 1; ms += 50) await sim.advance(50);
    expect(sim.node('n1').cluster.getConnectedNodes()).toHaveLength(2);
  });
});

test('a method that holds a slot can call another method with its key while a replica joins', async () => {
  const { on, sim } = await simulated(2);
  const serve = (node: number) => {
    const update = async (key: string) => {
      await new Promise<void>((resolve) => sim.clock.setTimeout(resolve, 50));
      return on(node).service('accounts').ask('read', key, { by: { key } });
    };
    const methods = { update, read: (key: string) => key };
    return sim.settle(on(node).serve('accounts', methods, { concurrency: { update: 1 } }));
  };
  const keys = [...'abcdefgh'];
  const round = () =>
    keys.map((key) => on(1).service('accounts').ask('update', key, { by: { key } }));
  await serve(1);
  const earlier = [...round(), ...round()];
  await serve(2);
  expect(await sim.settle(Promise.all([...earlier, ...round()]))).toEqual(
    [keys, keys, keys].flat(),
  );
});
