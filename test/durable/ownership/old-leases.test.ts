/** Nodes and `migrateAll` beside a lease that release 0.3.0 or earlier has written. */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, migrateAll } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const OLD_LEASE = 7;
const TOO_OLD = 'old runs chartmesh 0.3.0 or earlier, which has other rules for leases';
const REFUSAL = {
  code: 'STORE_SETUP',
  reason: 'format',
  message: `The memory store cannot be used: ${TOO_OLD}`,
  hint: 'Stop all such nodes. This node serves no entities until then.',
};
const kind = defineKind({ name: 'lamps', machine: createMachine({}) });

/** A node that serves no kind yet, and the means to imitate the lease of an old node. */
async function startSite() {
  const sim = createSimulation({ nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const { cluster } = sim.node('n1');
  const failures: unknown[] = [];
  cluster.events$.subscribe((event) => {
    if (event.type === 'store.failed') failures.push(event.error);
  });
  const session = await sim.settle(sim.store.open('default', sim.clock));
  return {
    sim,
    cluster,
    failures,
    joinOld: (name = 'old', leaseMs = 4_000) =>
      sim.settle(session.join(OLD_LEASE, name, [{ kind: 'other', version: 1, leaseMs }], 256)),
    async renewOld(seconds: number) {
      for (let second = 0; second < seconds; second += 1) {
        await sim.settle(session.renew(OLD_LEASE));
        await sim.advance(1_000);
      }
    },
    ownedShards: async () =>
      (await sim.settle(session.shards())).filter(({ isFree }) => !isFree).length,
  };
}

test.for(['before', 'after'])(
  'a node serves nothing beside an old node that starts %s it, and resumes when that has died',
  async (order) => {
    const { sim, cluster, failures, joinOld, renewOld, ownedShards } = await startSite();
    if (order === 'after') await sim.settle(entities(cluster, kind).started);
    await joinOld();
    const lamps = entities(cluster, kind);
    await renewOld(10);
    expect(await ownedShards()).toBe(0);
    expect(cluster.ready()).toMatchObject({ isReady: false, reason: 'store' });
    expect(failures).toMatchObject([REFUSAL]);

    await sim.advance(5_000);
    expect(await ownedShards()).toBe(256);
    expect(cluster.ready().isReady).toBe(true);
    await sim.settle(lamps.create('hall', undefined));
  },
);

test('the lease of a dead old node only delays a node until it expires', async () => {
  const { sim, cluster, failures, joinOld, ownedShards } = await startSite();
  await joinOld();
  entities(cluster, kind);
  await sim.advance(5_000);
  expect(await ownedShards()).toBe(256);
  expect(failures).toEqual([]);
});

test('a node does not wait for the long lease of its own previous run on an old release', async () => {
  const { sim, cluster, joinOld, ownedShards } = await startSite();
  await joinOld(cluster.getLocalNodeId(), 600_000);
  entities(cluster, kind);
  await sim.advance(5_000);
  expect(await ownedShards()).toBe(256);
});

test('`migrateAll` is refused beside an old node of any kind, and runs once that has died', async () => {
  const { sim, joinOld, renewOld } = await startSite();
  const options = { store: sim.store };
  await joinOld();
  const refused = migrateAll(kind, options).catch((error) => error);
  await renewOld(2);
  expect(await sim.settle(refused)).toMatchObject({
    reason: 'outdated',
    message: expect.stringContaining(`${TOO_OLD}: stop all such nodes first`),
  });
  expect(await sim.settle(migrateAll(kind, options))).toMatchObject({ ok: true });
});
