/** Nodes on a database that allows few connections, as the small plans of providers do. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, postgresStore } from '../../../../src/durable/index.ts';
import { LocalNode } from '../../../support/local-node.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { usePostgres } from './lab.ts';

const PATIENT = { timeoutMs: 60_000 };
const kind = defineKind({
  name: 'lamps',
  machine: createMachine({ initial: 'off', states: { off: { on: { turn: 'on' } }, on: {} } }),
  feeds: ['audit'],
});

describePostgres('on a database that allows few connections', () => {
  const lab = usePostgres();

  async function newRole(limit: number) {
    const user = await lab.role();
    await lab.sql({}, `alter role ${user} connection limit ${limit}`);
    return { user, ...(await lab.database(`owner ${user}`)) };
  }

  test.each([
    ['a role with a limit of 15, by default', 15, {}],
    ['a limit that the server does not show, with max: 5', -1, { max: 5 }],
  ])('three nodes with a feed work on %s', async (_, limit, setting) => {
    const options = await newRole(limit);
    const fed = new Set<string>();
    const troubles: unknown[] = [];
    let created = 0;
    async function startNode(nodeName: string) {
      const store = postgresStore(lab.pool({ ...options, ...setting }));
      const { cluster } = await LocalNode.start({ nodeName, store, leaseMs: 60_000 });
      lab.atEnd(() => cluster.stop());
      cluster.events$.subscribe((event) => {
        if ('error' in event && /too many/.test(String(event.error))) troubles.push(event);
      });
      const lamps = entities(cluster, kind);
      lamps.feed('audit', ({ key, event }) => void (event.type === 'turn' && fed.add(key)));
      await lamps.started;
      return lamps;
    }
    async function load(lamps: Awaited<ReturnType<typeof startNode>>) {
      const keys = Array.from({ length: 40 }, () => `l-${created++}`);
      await Promise.all(
        keys.map(async (key) =>
          (await lamps.create(key, undefined, PATIENT)).post({ type: 'turn' }, PATIENT),
        ),
      );
      await lamps.count({}, PATIENT);
    }

    const nodes = [];
    for (const name of ['a', 'b', 'c']) {
      nodes.push(await startNode(name));
      await Promise.all(nodes.map(load));
    }
    await expect.poll(() => fed.size).toBe(240);
    expect(await lab.backends(options)).toBeLessThanOrEqual(15);
    expect(troubles).toEqual([]);
    expect(lab.server.log).not.toContain('too many connections');
  });

  test.each(['pg_roles', 'pg_database'])('a session opens if %s is hidden', async (catalog) => {
    const options = await newRole(-1);
    await lab.sql({ database: options.database }, `revoke select on ${catalog} from public`);
    expect(await (await lab.open(options)).shards()).toEqual([]);
  });

  test('statements share the open connections if the server allows no more', async () => {
    const session = await lab.open(await newRole(2));
    await session.nodes();
    await session.shards();
    const calls = Array.from({ length: 10 }, () => [session.shards(), session.waitingKinds()]);
    expect(await Promise.all(calls.flat())).toEqual(Array(20).fill([]));
  });

  test('slow polls of the inbox do not occupy every connection, so other statements still run', async () => {
    const options = await newRole(15);
    const session = await lab.open(options);
    const blocker = await lab.client(options);
    await blocker.query('begin; lock table chartmesh_inbox');
    const polls = Promise.allSettled([session.waitingKinds(), session.waitingKinds()]);
    await expect.poll(() => lab.backends(options, `wait_event_type = 'Lock'`)).toBeGreaterThan(0);
    expect(await session.shards()).toEqual([]);
    await blocker.query('rollback');
    expect(await polls).toEqual(Array(2).fill({ status: 'fulfilled', value: [] }));
  });

  test('the spare connections of feeds are closed', async () => {
    const options = await newRole(15);
    const session = await lab.open(options);
    const transactions = await Promise.all(
      ['a', 'b', 'c'].map((feed) => session.beginFeed(`lamps/${feed}`, 60_000)),
    );
    await expect.poll(() => lab.backends(options)).toBe(3);
    await Promise.all(transactions.map((transaction) => transaction.abandon()));
    await expect.poll(() => lab.backends(options)).toBe(1);
  });

  test('the error for too many connections names the setting', async () => {
    await expect(lab.open(await newRole(0))).rejects.toThrow(
      /too many connections for role .* Give postgresStore a `pg` pool with `max: 5`/,
    );
  });
});
