/** `Cluster.waitUntil`: work that a stop waits for. */
import { EventEmitter, once } from 'node:events';
import { firstValueFrom } from 'rxjs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { askNode } from '../../src/cli/call/nodes.ts';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { type ClusterEvent, InvalidArgumentError } from '../../src/index.ts';
import { LocalNode } from '../support/local-node.ts';
import { hang, simulated } from './simulated.ts';

const SERVER = { init: () => 0, handleCall: () => [0, 0] as const, handleCast: () => 0 };

/** `n2` and `n3` serve `users`, and `n2` is the node that stops. */
async function world(config = {}) {
  const made = await simulated(3, { leaveTimeoutMs: 10_000, ...config });
  const { on, outcome, pause, sim } = made;
  for (const at of [2, 3]) await outcome(on(at).serve('users', { who: () => `n${at}`, pause }));
  const { cluster } = sim.node('n2');
  const warnings = made.eventsOn(2, 'warning');
  return {
    ...made,
    cluster,
    node: cluster.getLocalNodeId(),
    warnings: () => warnings.map((event) => (event as ClusterEvent & { message: string }).message),
    /** Resolves to the duration of the stop, in whole seconds. */
    stop() {
      const beganAt = sim.clock.now();
      return cluster.stop().then(() => Math.floor((sim.clock.now() - beganAt) / 1_000));
    },
  };
}

describe('a stop', () => {
  test('waits until the promise has resolved', async () => {
    const { cluster, outcome, pause, stop, warnings } = await world();
    expect(cluster.waitUntil(pause(4_500))).toBeUndefined();
    expect([await outcome(stop()), warnings()]).toEqual([4, []]);
  });

  test('gives up after `leaveTimeoutMs` with one warning, even if the promise awaits the stop', async () => {
    const { cluster, outcome, pause, stop, warnings } = await world();
    const stopped = pause(1).then(stop);
    cluster.waitUntil(stopped);
    expect(await outcome(stopped)).toBe(10);
    expect(warnings()).toEqual([
      'this node stops with unfinished work (promises of `waitUntil`: 1). Raise `leaveTimeoutMs`, or make the work shorter',
    ]);
  });

  test('shares its limit among the promises that are added meanwhile', async () => {
    const { cluster, outcome, pause, stop } = await world();
    const chain = (count: number): void =>
      cluster.waitUntil(pause(3_000).then(() => count > 1 && chain(count - 1)));
    chain(9);
    expect(await outcome(stop())).toBe(10);
  });

  test('waits for a promise that a running call adds after the stop has begun', async () => {
    const { cluster, on, outcome, pause, sim, stop } = await world();
    const begin = () => pause(1_000).then(() => cluster.waitUntil(pause(3_000)));
    await outcome(on(2).serve('late', { begin }));
    void on(1).service('late').ask('begin');
    await sim.advance(500);
    expect(await outcome(stop())).toBe(3);
  });

  test('waits for a promise that a `terminate` adds', async () => {
    const { cluster, on, outcome, pause, stop } = await world();
    const terminate = () => cluster.waitUntil(pause(3_500));
    on(2).behaviors.register('saver', { ...SERVER, terminate });
    await outcome(on(2).spawn('saver'));
    expect(await outcome(stop())).toBe(3);
  });

  test('gives a promise the whole limit, and a `terminate` one more second', async () => {
    const { cluster, on, outcome, pause, stop, warnings } = await world();
    const order: string[] = [];
    const terminate = () => {
      order.push('terminate');
      return pause(1_400);
    };
    on(2).behaviors.register('saver', { ...SERVER, terminate });
    await outcome(on(2).spawn('saver'));
    cluster.waitUntil(pause(9_500).then(() => order.push('promise')));
    expect([await outcome(stop()), order, warnings()]).toEqual([10, ['promise', 'terminate'], []]);
  });

  test('waits for a late promise after a `terminate`, which may have started it, until the hooks must end', async () => {
    const { cluster, on, outcome, stop } = await world();
    on(2).behaviors.register('saver', { ...SERVER, terminate() {} });
    await outcome(on(2).spawn('saver'));
    cluster.waitUntil(hang());
    expect(await outcome(stop())).toBe(11);
  });

  test('moves a singleton without waiting for the promise', async () => {
    const { cluster, node, on, outcome, pause, sim, stop } = await world();
    const join = (at: number) => {
      on(at).behaviors.register('clock', createMachine({}));
      return on(at).singleton('clock', { handOver: false });
    };
    join(2);
    await sim.advance(5_000);
    join(3);
    await sim.advance(5_000);
    const home = () => on(1).whereis('clock')?.nodeId;
    expect(home()).toBe(node);
    cluster.waitUntil(pause(9_500));
    const stopped = stop();
    await sim.advance(1_000);
    expect(home()).toBe(sim.node('n3').cluster.getLocalNodeId());
    expect(await outcome(stopped)).toBe(9);
  });

  test('refuses asks at once if the promise has just resolved', async () => {
    const { cluster, node, outcome, sim, stop, users } = await world();
    void users.ask('pause', 3_000, { node });
    await sim.advance(100);
    const work = Promise.resolve();
    cluster.waitUntil(work);
    await work;
    void stop();
    await sim.advance(100);
    expect(await outcome(firstValueFrom(users.replicas$))).not.toContain(node);
  });
});

describe('while a stop waits for a promise', () => {
  async function held() {
    const made = await world();
    made.cluster.waitUntil(made.pause(5_000));
    const stopped = made.stop();
    await made.sim.advance(100);
    return { ...made, stopped };
  }

  test('the node gets no balanced calls, with or without a key', async () => {
    const { tally, users } = await held();
    const ask = (index: number) =>
      users.ask('who', 0, index % 2 ? { by: { key: `${index}` } } : {});
    expect(await tally(20, ask)).toEqual({ n3: 20 });
  });

  test('its replica is listed and answers calls that name it, until the promise has settled', async () => {
    const { cluster, node, outcome, sim, users } = await held();
    const state = async () => [
      (await firstValueFrom(users.replicas$)).includes(node),
      await outcome(users.ask('who', 0, { node }).catch(({ name }) => name)),
    ];
    expect(await state()).toEqual([true, 'n2']);
    users.ask('pause', 9_000, { node, timeoutMs: 60_000 }).catch(() => {});
    await sim.advance(5_000);
    expect(cluster.getStatus()).toBe('running');
    expect(await state()).toEqual([false, 'EmptyGroupError']);
  });

  test('a call that it accepts may outlast the promise', async () => {
    const { node, outcome, stopped, users, warnings } = await held();
    const call = users.ask('pause', 9_000, { node, timeoutMs: 60_000 }).then(() => 'answered');
    expect([await outcome(call), await outcome(stopped), warnings()]).toEqual(['answered', 9, []]);
  });

  test('the node can make calls', async () => {
    const { on, outcome } = await held();
    expect(await outcome(on(2).service('users').ask('who'))).toBe('n3');
  });

  test('`waitFor` shows that the last replica takes no more balanced calls', async () => {
    const { on, outcome, sim, users } = await held();
    void sim.node('n3').cluster.stop();
    await sim.advance(100);
    expect((await outcome(users.waitFor('who', { timeoutMs: 1 }))).name).toBe('EmptyGroupError');
    expect((await outcome(on(1).service('users').ask('who'))).message).toBe(
      'The service "users" has no replica for the method "who". If its node is starting or joining, call `waitFor` first',
    );
  });
});

describe('a node with entities', () => {
  async function withEntities() {
    const store = memoryStore();
    const replica = await LocalNode.start({
      nodeName: 'a',
      store,
      guestsMayManage: true,
      leaveTimeoutMs: 600_000,
    });
    const { cluster } = await LocalNode.start({ nodeName: 'b', seeds: [replica.id] });
    const chats = entities(
      replica.cluster,
      defineKind({ name: 'chats', machine: createMachine({}) }),
    );
    await chats.create('c');
    await replica.cluster.actors.serve('users', { who: () => 'a' });
    const users = cluster.actors.service('users');
    const gate = new EventEmitter();
    replica.cluster.waitUntil(once(gate, 'open'));
    onTestFinished(() => void gate.emit('open'));
    const hasWithdrawn = () =>
      expect.poll(() => users.ask('who').catch(({ name }) => name)).toBe('EmptyGroupError');
    return { chats, cluster, hasWithdrawn, replica, users };
  }

  test('gets no balanced calls while it waits for a promise, even as the last replica', async () => {
    const { hasWithdrawn, replica, users } = await withEntities();
    void replica.cluster.stop();
    await hasWithdrawn();
    expect(await users.ask('who', 0, { node: replica.id })).toBe('a');
  });

  test('keeps its entities during that wait after a remote drain', async () => {
    const { chats, cluster, hasWithdrawn, replica } = await withEntities();
    await askNode(cluster, replica.cluster.getLocalNodeId(), ['drain'], {});
    await hasWithdrawn();
    await chats.create('d', undefined, { timeoutMs: 5_000 });
    expect((await chats.get('d').snapshot())?.status).toBe('active');
  });
});

describe('the runs of a node', () => {
  test('a promise that is given before the start delays the stop, but not that of the next run', async () => {
    const { cluster, outcome, sim, stop } = await world();
    const config = { nodeName: 'n2', leaveTimeoutMs: 10_000 };
    await outcome(stop());
    cluster.waitUntil(hang());
    const durations = [];
    for (let run = 0; run < 2; run += 1) {
      await sim.settle(cluster.start(config));
      durations.push(await outcome(stop()));
    }
    expect(durations).toEqual([10, 0]);
  });

  test('a promise still delays the stop if an earlier start was abandoned', async () => {
    const { cluster, outcome, sim, stop } = await world();
    const config = { nodeName: 'n2', leaveTimeoutMs: 10_000 };
    await outcome(stop());
    cluster.waitUntil(hang());
    const abandoned = cluster.start({ ...config, waitForNodes: 9 }).catch(() => {});
    await sim.advance(100);
    await outcome(Promise.all([stop(), abandoned]));
    await sim.settle(cluster.start(config));
    expect(await outcome(stop())).toBe(10);
  });
});

describe('the argument', () => {
  test.each([undefined, 5, async () => {}])('%s is refused at once', async (value) => {
    const { cluster } = await world();
    expect(() => cluster.waitUntil(value as never)).toThrow(InvalidArgumentError);
  });

  test('a rejection is reported, and ends the wait', async () => {
    const warnings: string[] = [];
    const warn = (message: string, code: string) => void warnings.push(`${code} ${message}`);
    const { cluster } = await LocalNode.start({ nodeName: 'a', leaveTimeoutMs: 600_000 }, { warn });
    const { waitUntil } = cluster;
    waitUntil(Promise.reject(new Error('the disk is full')));
    await cluster.stop();
    expect(warnings).toEqual([
      'CHARTMESH_OBSERVER_FAILED a promise of `waitUntil` was rejected: Error: the disk is full',
    ]);
  });
});

describe('a call that fails because its own node stops', () => {
  const ADVICE =
    'To let work finish during a stop, pass its promise to `Cluster.waitUntil`, and set `leaveTimeoutMs` to its duration.';

  test('blames that stop instead of the replica', async () => {
    const { on, outcome, stop } = await world();
    await outcome(on(3).serve('slow', { hang }));
    const call = on(2).service('slow').ask('hang', 0, { timeoutMs: 60_000 });
    void stop();
    const { reason, message, hint } = await outcome(call);
    expect(reason).toBe('node_down');
    for (const text of [message, hint])
      expect(text).toContain(`The calling node is stopping, and makes no more calls. ${ADVICE}`);
  });

  test('also blames it in an ask to an actor, and if a late promise has outlasted the limit', async () => {
    const { cluster, on, outcome, sim, stop } = await world();
    on(3).behaviors.register('slow', hang);
    const slow = await outcome(
      on(2).spawn('slow', { on: sim.node('n3').cluster.getLocalNodeId() }),
    );
    let call: Promise<unknown> = Promise.resolve();
    const terminate = () => {
      cluster.waitUntil(hang());
      call = slow.ask(0, { timeoutMs: 60_000 }).catch((error: unknown) => error);
    };
    on(2).behaviors.register('saver', { ...SERVER, terminate });
    await outcome(on(2).spawn('saver'));
    await outcome(stop());
    expect((await outcome(call)).hint).toContain('The calling node is stopping');
  });

  test('names `waitUntil` after the stop', async () => {
    const { on, outcome, stop } = await world();
    await outcome(stop());
    expect(await outcome(on(2).service('users').ask('who'))).toMatchObject({
      code: 'CLUSTER_NOT_STARTED',
      message: `Cluster is not running: this node has stopped. ${ADVICE}`,
    });
  });
});
