/** Short runs of the campaign `releases` on real processes. They assert nothing about times. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { describeUnless } from '../support/describe-unless.ts';

const load = (name: string) =>
  import(new URL(`../../campaigns/releases/${name}.mjs`, import.meta.url).href);
const { Deployment } = await load('deployment');
const { Pool } = await load('pool');
const { tryPlan } = await load('trial');

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const PATIENCE_MS = 60_000;

/** A build whose services run each method twice. */
const FAULTY_BUILD = `
  import * as real from ${JSON.stringify(new URL('../../dist/index.js', import.meta.url))};
  export function createCluster() {
    const cluster = real.createCluster();
    const serve = cluster.actors.serve.bind(cluster.actors);
    const twice = ([name, method]) => [name, (...args) => (method(...args), method(...args))];
    cluster.actors.serve = (name, methods) =>
      serve(name, Object.fromEntries(Object.entries(methods).map(twice)));
    return cluster;
  }
`;

function planOf(targets: readonly string[], bystanders: readonly string[]) {
  const calls = { habit: 'batch', count: 6, window: 1, startMs: 0, timeoutMs: PATIENCE_MS };
  const work = { inputBytes: 20, replyBytes: 20, style: 'blocks', workMs: 1 };
  const keysOf = (target: string) => (target === 'job' ? {} : { by: 'key', keys: 2 });
  return {
    loadMs: 200,
    endMs: PATIENCE_MS,
    heartbeatIntervalMs: 20_000,
    replicas: 1,
    notUpgraded: [],
    callers: targets.map((target) => ({
      name: target,
      target,
      ...calls,
      ...work,
      ...keysOf(target),
    })),
    disturbances: [],
    bystanders,
    bystanderTimeoutMs: PATIENCE_MS,
  };
}

function workplace() {
  const [pool, scratch] = [new Pool(), mkdtempSync(join(tmpdir(), 'chartmesh-releases-'))];
  onTestFinished(() => {
    pool.close();
    rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
  });
  return { pool, scratch };
}

const problem = existsSync('/proc/self/schedstat') ? null : 'reads /proc of Linux';

describeUnless(
  problem,
  'the campaign `releases`',
  () => {
    test.each(['service', 'room', 'entity', 'inbox', 'job'])(
      'measures no fault in a light load on the target "%s"',
      async (target) => {
        const { pool, scratch } = workplace();
        const plan = planOf([target], ['service', 'actor', 'topic', 'room', 'http']);
        const deployment = new Deployment(plan, () => ROOT, pool, scratch);
        await deployment.prepare();
        const { measures } = await deployment.play();
        const aboveZero = Object.keys(measures).filter((name) => measures[name] > 0);
        expect(aboveZero).toEqual(['cluster: standstill']);
        expect(measures).toMatchObject({ [`${target}: failed`]: 0, [`${target}: unfinished`]: 0 });
      },
    );

    test('reports a regression after five runs of a build that runs each call twice', async () => {
      const { pool, scratch } = workplace();
      const exports = { '.': { default: './index.mjs' } };
      writeFileSync(join(scratch, 'package.json'), JSON.stringify({ exports }));
      writeFileSync(join(scratch, 'index.mjs'), FAULTY_BUILD);
      const builds = {
        subject: { name: 'new', folder: scratch },
        olds: [{ name: 'old', folder: ROOT }],
      };
      const { findings, sides } = await tryPlan(
        { plan: planOf(['service'], []), exceptions: [] },
        { ...builds, pool, scratch },
      );
      expect(findings).toContainEqual({
        measure: 'service: duplicates',
        beside: 'old',
        before: 0,
        after: 6,
        verdict: 'regression',
      });
      expect(sides[1].runs).toHaveLength(5);
    });
  },
  { mustRun: false },
);
