import { expect, onTestFinished, test } from 'vitest';
import type { ReplicaReport } from '../../../src/inspect/service-reports.ts';
import {
  conditionOf,
  serviceFindingsIn,
} from '../../../src/operations/diagnosis/service-findings.ts';
import { serviceWording } from '../../../src/operations/diagnosis/service-wording.ts';
import { TERMINAL } from '../../../src/operations/diagnosis/wording.ts';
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

const HEALTHY: ReplicaReport = {
  ...{ service: 'users', calls: 9, running: 0, recentFailures: 0 },
  ...{ isFailing: false, failingMethods: [], lastFailure: null, lastBug: null },
};

test.each([
  [{}, {}],
  [{ streams: 2 }, { streams: 2 }],
  [{ streams: '2' }, {}],
  [{ waiting: '3', recentRefusals: -1, overloads: 'all' }, {}],
  [{ waiting: Number.NaN, overloads: [null, { method: 1, cause: 'full', agoMs: 0 }] }, {}],
  [{ waiting: 3, overloads: [{ method: 'get', cause: 'toString', agoMs: 0 }] }, { waiting: 3 }],
])('a report with the load %j keeps its replica, and the load %j', async (load, kept) => {
  const answer = { release: '9.0.0', wallMs: 0, replicas: [{ ...HEALTHY, ...load }] };
  const examined = await examine('a', { wallNow: () => 0 }, async () => answer);
  expect(examined?.replicas).toEqual([{ ...HEALTHY, ...kept }]);
});

const FAILURE = { method: 'get', error: 'the caller gave up', location: null, agoMs: 0 };

test.each([
  ['overruns of that method', 'overloaded', 'overruns', 'get', 0, null],
  ['calls that wait for their own service', 'overloaded', 'self_calls', 'part', 0, null],
  ['overruns of another method', 'failing', 'overruns', 'list', 0, null],
  ['overruns two minutes ago', 'failing', 'overruns', 'get', 120_000, null],
  ['overruns and a bug', 'failing', 'overruns', 'get', 0, FAILURE],
  ['refusals', 'failing', 'overloaded', 'get', 0, null],
] as const)(
  'a replica with a failing method and %s is shown as %s',
  (_, condition, cause, method, agoMs, lastBug) => {
    const failing = { isFailing: true, failingMethods: ['get'], lastFailure: FAILURE, lastBug };
    const overloads = [{ method, cause, agoMs }];
    expect(conditionOf({ ...HEALTHY, ...failing, overloads })).toBe(condition);
  },
);

test('each cause of an overload has one finding, with its methods and its remedy', () => {
  const overloads = [
    { method: 'part', cause: 'self_calls', agoMs: 1 },
    { method: 'get', cause: 'full', agoMs: 2 },
    { method: 'list', cause: 'full', agoMs: 3 },
  ] as const;
  const replicas = [{ node: 'a', report: { ...HEALTHY, overloads } }];
  const services = [{ name: 'users', replicas, methods: [] }];
  const findings = serviceFindingsIn({ services, groups: [] });
  expect(findings).toMatchObject([{ methods: ['part'] }, { methods: ['get', 'list'], agoMs: 2 }]);
  expect(findings.map((each) => serviceWording(each, TERMINAL).remedy)).toEqual([
    expect.stringContaining('concurrency: { page: 10, part: 10 }'),
    expect.stringContaining('limits.maxDataQueueBytes'),
  ]);
});
