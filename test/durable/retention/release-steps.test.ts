/** A shorter `forgetAfterMs` with `check`, `migrateAll` and `Simulation.skip`. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { check, defineKind, entities, migrateAll } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { DAY_MS, MINUTE_MS } from './retention-nodes.ts';

const machine = createMachine({ initial: 'paid', states: { paid: { type: 'final' } } });
const release = (forgetAfterMs?: number) =>
  defineKind({ name: 'orders', machine, version: 2, migrate: { 1: {} }, forgetAfterMs });

/** A stopped node, whose store has two orders that finished two days ago. */
async function shop(forgetAfterMs?: number) {
  const sim = createSimulation({ nodes: 1, config: { logger: false } });
  const { store } = sim;
  const warnings: string[] = [];
  async function deploy(kind: ReturnType<typeof release>) {
    sim.start();
    const { cluster } = sim.node('n1');
    cluster.events$.subscribe((event) => event.type === 'warning' && warnings.push(event.code));
    const orders = entities(cluster, kind, { store });
    await sim.advance(2_000);
    return orders;
  }
  const orders = await deploy(defineKind({ name: 'orders', machine, forgetAfterMs }));
  await sim.settle(Promise.all([orders.create('a'), orders.create('b')]));
  await sim.settle(sim.node('n1').cluster.stop());
  sim.kill('n1');
  await sim.advance(2 * DAY_MS);
  return { sim, store, warnings, deploy };
}

test('`migrateAll` with a shortened `forgetAfterMs` before the deploy does not bypass the grace period or its warning', async () => {
  const { sim, store, warnings, deploy } = await shop();
  expect(await sim.settle(migrateAll(release(90), { store }))).toMatchObject({ migrated: 2 });
  const orders = await deploy(release(90));
  await sim.advance(MINUTE_MS);
  expect(await sim.settle(orders.count())).toBe(2);
  expect(warnings).toContain('CHARTMESH_RETENTION');
});

test.for([
  { formerMs: undefined, nextMs: 3 * DAY_MS, days: Infinity },
  { formerMs: 30 * DAY_MS, nextMs: 3 * DAY_MS, days: 28 },
  { formerMs: 30 * DAY_MS, nextMs: 60 * DAY_MS, days: 58 },
])(
  '`migrateAll` with `forgetAfterMs` changed from $formerMs to $nextMs leaves the expiry $days days away',
  async (row) => {
    const { sim, store } = await shop(row.formerMs);
    await sim.settle(migrateAll(release(row.nextMs), { store }));
    expect(Math.round(store.idleMs([sim.clock.wallNow()]) / DAY_MS)).toBe(row.days);
  },
);

test('the store remembers that a kind has no retention', async () => {
  const { store } = await shop();
  expect(await store.retentionOf('default', 'orders')).toBe(
    '{"entities":{"keepMs":null},"history":{"keepMs":null},"older":[]}',
  );
});

const DELETED = ['2 will be deleted, because forgetAfterMs is shortened to 90 ms'];

test.for([
  { formerMs: undefined, nextMs: 90, texts: DELETED },
  { formerMs: 50_000, nextMs: 90, texts: DELETED },
  { formerMs: 50_000, nextMs: 50_000, texts: [] },
  { formerMs: undefined, nextMs: 60_000, texts: [] },
])(
  '`check` of `forgetAfterMs` changed from $formerMs to $nextMs gives the warnings $texts',
  async ({ formerMs, nextMs, texts }) => {
    const { store } = await shop(formerMs);
    const { ok, warnings } = await check(release(nextMs), { store });
    expect({ ok, texts: warnings.map(({ text }) => text) }).toEqual({ ok: true, texts });
  },
);

test.for([
  { formerMs: undefined, reasons: ['short_retention'] },
  { formerMs: 50_000, reasons: [] },
])(
  'if the store has not recorded a retention, `check` infers the former one, $formerMs ms, from the expiry times of the records',
  async (row) => {
    const { store } = await shop(row.formerMs);
    store.retentionOf = async () => null;
    const { warnings } = await check(release(50_000), { store });
    expect(warnings.map(({ reason }) => reason)).toEqual(row.reasons);
  },
);

test.for([
  { forgetAfterMs: 90, day: 1 },
  { forgetAfterMs: 7 * DAY_MS, day: 30 },
])(
  "the simulation's `skip` over 30 days deletes old entities after a `forgetAfterMs` of $forgetAfterMs is added",
  async (row) => {
    const { sim, store, deploy } = await shop();
    const orders = await deploy(release(row.forgetAfterMs));
    const deployedAt = sim.clock.now();
    await sim.skip(30 * DAY_MS);
    expect(await sim.settle(orders.count())).toBe(0);
    expect(Math.round((store.lastWriteAtMs - deployedAt) / DAY_MS)).toBe(row.day);
  },
);
