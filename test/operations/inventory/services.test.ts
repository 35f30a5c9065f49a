import { expect, onTestFinished, test } from 'vitest';
import { serviceFindingsIn } from '../../../src/operations/diagnosis/service-findings.ts';
import { examine } from '../../../src/operations/inventory/examined.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { membershipsOf, surveyOf } from '../../../src/operations/inventory/services.ts';
import { createSimulation } from '../../../src/testing/index.ts';

async function start() {
  const sim = createSimulation({ seed: 1, nodes: 2 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const methods = { parse: () => JSON.parse(''), hang: () => new Promise(() => {}) };
  await sim.settle(sim.node('n2').cluster.actors.serve('users', methods));
  const { cluster } = sim.node('n1');
  const ask = (method: string) =>
    sim.settle(
      cluster.actors
        .service('users')
        .ask(method)
        .catch(() => {}),
    );
  const survey = async () => {
    const nodes = await sim.settle(new InventoryReader(cluster).examined({ timeoutMs: 1_000 }));
    return surveyOf(membershipsOf(cluster), nodes);
  };
  return { sim, ask, survey };
}

test('the replica of a frozen node is listed without a report', async () => {
  const { sim, survey } = await start();
  sim.freeze('n2');
  expect((await survey()).services).toMatchObject([
    { name: 'users', replicas: [{ report: null }] },
  ]);
});

test('an old bug is not given as the cause of calls that time out', async () => {
  const { sim, ask, survey } = await start();
  await ask('parse');
  await sim.advance(6 * 60_000);
  for (let count = 0; count < 6; count++) await ask('hang');
  expect(serviceFindingsIn(await survey())).toMatchObject([
    { trouble: 'failing_replica', lastFailure: { method: 'hang' }, lastBug: null },
  ]);
});

test('malformed reports of replicas and of empty targets are skipped', async () => {
  const target = { name: 'mail', method: null, count: 1, agoMs: 0 };
  const answer = {
    release: '9.0.0',
    wallMs: 0,
    replicas: [null, { service: 'users', isFailing: true, failingMethods: [] }],
    emptyTargets: [7, { ...target, method: {} }, target],
  };
  expect(await examine('a', { wallNow: () => 0 }, async () => answer)).toMatchObject({
    replicas: [],
    emptyTargets: [target],
  });
});
