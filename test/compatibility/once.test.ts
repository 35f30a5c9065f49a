/**
 * `resolve` and `atMostOnce` in a cluster with nodes of 0.3.0, which support neither `atMostOnce`
 * nor the `idempotencyKey` option of `resolve`.
 */
import { expect, test } from 'vitest';
import { describeSqlite } from '../support/sqlite.ts';
import type { AppScene } from './app.ts';
import { sqliteCluster } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.3.0';
/** On a busy machine, a shorter lease could move an entity to the other build. */
const config = { leaseMs: 600_000 };

/** An order pays two suppliers. Ann's first call halts it, while Bob's first call hangs. */
function program(scene: AppScene, options?: { atMostOnce?: boolean; version?: number }) {
  const { cluster, durable, machine, xstate, record } = scene;
  const { version, ...stepOptions } = options ?? {};
  const pay = machine.step<void, string>(
    async ({ input, key, attempt }) => {
      record(input, String(key.split('/')[1]));
      if (attempt > 1) return;
      if (input === 'bob') await new Promise(() => {});
      throw new Error('no response');
    },
    { retries: 0, ...stepOptions },
  );
  const region = (id: string) => ({
    initial: 'paying',
    states: { paying: { invoke: { id, src: 'pay', input: id, onDone: 'paid' } }, paid: {} },
  });
  const serve = (name: string, states: Record<string, ReturnType<typeof region>>) => {
    const logic = xstate.createMachine({ type: 'parallel', states }, { actors: { pay } });
    return durable.entities(cluster, durable.defineKind({ name, machine: logic, version }));
  };
  const kinds = {
    orders: serve('orders', { ann: region('ann'), bob: region('bob') }),
    payments: serve('payments', { ann: region('ann') }),
  };
  type Kind = keyof typeof kinds;
  return {
    create: async (kind: Kind, key: string) => void (await kinds[kind].create(key)),
    retry: (kind: Kind, key: string) => kinds[kind].retry(key),
    resolve: (kind: Kind, key: string, step: string, given = {}) =>
      kinds[kind].resolve(key, step, { output: undefined }, given),
    state: async (kind: Kind, key: string) => {
      const { value, halted, steps } = (await kinds[kind].get(key).snapshot()) ?? {};
      return { value, halted, stepKey: steps?.[0]?.key };
    },
    stop: () => Promise.all(Object.values(kinds).map((kind) => kind.stop())),
  };
}

type Calls = ReturnType<typeof program>;

async function startBoth(input: Parameters<typeof program>[1] = {}) {
  const site = sqliteCluster();
  const [old, today] = await Promise.all([
    site.startApp(OLD, 'old', program, { config }),
    site.startApp('today', 'today', program, { config, input }),
  ]);
  const on = (node: typeof old): Calls =>
    new Proxy({} as Calls, {
      get:
        (_, name) =>
        (...args: unknown[]) =>
          node.call((app, call, given) => Reflect.get(app, call)(...given), String(name), args),
    });
  const halt = async (kind: 'orders' | 'payments', owner: typeof old) => {
    // The node with the higher version takes all shards, so any key belongs to it.
    const key = input?.version ? 'k' : (await site.keysOf(kind, [old, today]))(owner);
    await on(today).create(kind, key);
    await expect.poll(async () => (await on(today).state(kind, key)).halted).toBeDefined();
    return key;
  };
  const calls = (key: string) =>
    site.effects().flatMap((effect) => (effect.key === key ? effect.what : []));
  return { site, nodes: { old, today }, old: on(old), today: on(today), halt, calls };
}

describeRelease(OLD, '`atMostOnce` and `resolve`, in a cluster with release', () => {
  describeSqlite('in SQLite', () => {
    test('with an old owner, the caller of `resolve` checks `idempotencyKey` itself, and refuses if the owner would repeat another step', async () => {
      const { nodes, today, halt, calls } = await startBoth();
      const payment = await halt('payments', nodes.old);
      const { stepKey } = await today.state('payments', payment);
      await expect(
        today.resolve('payments', payment, 'ann', { idempotencyKey: 'another' }),
      ).rejects.toMatchObject({ reason: 'unexpected', delivered: 'no' });
      expect((await today.state('payments', payment)).value).toEqual({ ann: 'paying' });
      await today.resolve('payments', payment, 'ann', { idempotencyKey: stepKey });
      expect((await today.state('payments', payment)).value).toEqual({ ann: 'paid' });

      const order = await halt('orders', nodes.old);
      const before = calls(order);
      await expect(today.resolve('orders', order, 'ann')).rejects.toMatchObject({
        reason: 'not_served',
        delivered: 'no',
        message: expect.stringContaining('would also repeat the step "bob"'),
      });
      expect((await today.state('orders', order)).value).toEqual({ ann: 'paying', bob: 'paying' });
      expect(calls(order)).toEqual(before);
    });

    test('an entity that is still halted after one of its two steps was resolved can be resolved further on an old node', async () => {
      const { nodes, old, today, halt, calls } = await startBoth({ atMostOnce: true });
      const order = await halt('orders', nodes.today);
      // An old caller cannot confirm that an `atMostOnce` call may be repeated, so this retry
      // repeats nothing.
      await old.retry('orders', order).catch(() => {});
      await old.resolve('orders', order, 'bob');
      await today.stop();
      expect(await old.state('orders', order)).toMatchObject({
        value: { ann: 'paying', bob: 'paid' },
        halted: expect.stringContaining('the step "ann" is unknown'),
      });
      await old.resolve('orders', order, 'ann');
      expect((await old.state('orders', order)).value).toEqual({ ann: 'paid', bob: 'paid' });
      expect(calls(order)).toEqual(['ann', 'bob']);
    });

    test('a higher version keeps an old node from repeating an atMostOnce call', async () => {
      const { site, nodes, old, today, halt, calls } = await startBoth({
        atMostOnce: true,
        version: 2,
      });
      await site.keysOf('orders', [nodes.today]);
      const order = await halt('orders', nodes.today);
      await today.stop();
      await expect(old.retry('orders', order)).rejects.toMatchObject({ reason: 'unreadable' });
      expect(calls(order)).toEqual(['ann', 'bob']);
    });
  });
});
