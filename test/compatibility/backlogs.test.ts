/**
 * Programs that work on 0.5.0 must keep working. These are the ones most likely to be broken by
 * today's handling of bursts of creations, of permits shared between nodes, and of long queues.
 */
import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { freePort } from '../../harness/free-port.mjs';
import { releaseFolder } from '../../harness/release.mjs';
import { describePostgresClusters } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';
const IMPORTS = `
import { defineKind, entities, limits, postgresStore } from 'chartmesh/durable';
import { limit, sequence } from 'chartmesh/machine';
const upTo = (count) => Array.from({ length: count }, (_, n) => n);
`;
/** Jobs take 10 ms, one at a time. Of two nodes, only the second serves the urgent kind. */
const simulation = ({ nodes = 1, latencyMs = 1 } = {}) => `
import { createSimulation } from 'chartmesh/testing';
const ran = [];
const api = limit('api', { concurrency: 1 });
const call = ({ input }) => {
  ran.push(input.n);
  return new Promise((done) => sim.clock.setTimeout(done, 10));
};
const kindOf = (name, options) =>
  defineKind({ name, machine: sequence().step('call', call, { limit: api, ...options }).done() });
let jobs, urgent;
const sim = createSimulation({
  seed: 1,
  nodes: ${nodes},
  store: { latencyMs: { min: ${latencyMs}, max: ${latencyMs} } },
  onStart: ({ name, cluster }) => {
    if (name === 'n1') jobs = entities(cluster, kindOf('jobs'));
    else urgent = entities(cluster, kindOf('urgent', { priority: 9 }));
  },
});
sim.start();
await sim.advance(10_000);
const { cluster } = sim.node('n1');
const input = {};
const add = (count) =>
  Promise.all(upTo(count).map((n) => jobs.create('j' + n, Object.assign(input, { n }))));
`;

describeRelease(OLD, 'programs with a backlog of jobs, written for release', () => {
  describe.each([OLD, 'today'])('on %s', (build) => {
    /** Runs the program in the build, and returns its constant `result`. */
    function resultOf(program: string): unknown {
      const source = `${IMPORTS}${program}\nconsole.log(JSON.stringify(result));`;
      const cwd = build === OLD ? releaseFolder(OLD) : '.';
      const args = ['--input-type=module', '--eval', source];
      const options = { cwd, encoding: 'utf8', timeout: 120_000 } as const;
      return JSON.parse(execFileSync(process.execPath, args, options));
    }

    test('no job starts while its limit is paused, even if the jobs are short', () => {
      const result = resultOf(`${simulation()}
        await sim.settle(add(60));
        await sim.until(() => ran.length > 0);
        await sim.settle(limits(cluster).pause('api', { ms: 1_000, timeoutMs: 200 }));
        const before = ran.length;
        await sim.advance(950);
        const during = ran.length - before;
        await sim.advance(3_000);
        const result = { during, total: ran.length };`);
      expect(result).toEqual({ during: 0, total: 60 });
    });

    test('a high-priority job on another node overtakes the backlog and is among the first three to run', () => {
      const result = resultOf(`${simulation({ nodes: 2 })}
        await sim.settle(add(60));
        await sim.until(() => ran.length > 0);
        await sim.settle(urgent.create('u', { n: 'urgent' }));
        await sim.advance(100);
        const result = ran.slice(0, 3);`);
      expect(result).toContain('urgent');
    });

    test('a job behind 2,000 others can be read and cancelled, and the rest keep their inputs', () => {
      const result = resultOf(`${simulation()}
        await sim.settle(limits(cluster).pause('api'));
        await sim.settle(add(2_010));
        for (const n of 'abc') await sim.settle(jobs.create(n, { n }));
        const read = await sim.settle(jobs.get('a').snapshot());
        await sim.settle(jobs.deliver('b', { type: 'cancel' }));
        await sim.settle(limits(cluster).resume('api'));
        await sim.advance(60_000);
        const result = [read?.status, ran.length, new Set(ran).size, ran.slice(-2)];`);
      expect(result).toEqual(['active', 2_012, 2_012, ['a', 'c']]);
    });

    test('jobs run in the order of their `create` calls, even if `wait` alternates between true and false', () => {
      const result = resultOf(`${simulation()}
        await sim.settle(limits(cluster).pause('api'));
        for (const n of upTo(6)) {
          await sim.settle(jobs.create('j' + n, { n }, { wait: n % 2 === 0 }));
          await sim.advance(20);
        }
        await sim.settle(limits(cluster).resume('api'));
        await sim.advance(1_000);
        const result = ran;`);
      expect(result).toEqual([0, 1, 2, 3, 4, 5]);
    });

    test('1,100 concurrent creations all succeed if the node stops at the same time and the store has a latency of 200 ms', () => {
      const result = resultOf(`${simulation({ latencyMs: 200 })}
        const [{ length: result }] = await sim.settle(Promise.all([add(1_100), cluster.stop()]));`);
      expect(result).toBe(1_100);
    });

    test.for([true, false])(
      '1,600 concurrent creations all succeed within a short `timeoutMs`, with wait: %s',
      (wait) => {
        const result = resultOf(`${simulation({ latencyMs: 100 })}
        const options = { wait: ${wait}, timeoutMs: ${wait ? 1_100 : 550} };
        const calls = upTo(1_600).map((n) => jobs.create('j' + n, { n }, options));
        const { length: result } = await sim.settle(Promise.all(calls));`);
        expect(result).toBe(1_600);
      },
    );

    test.for([true, false])(
      '1,600 concurrent creations all succeed before their signal aborts, with wait: %s',
      (wait) => {
        const result = resultOf(`${simulation({ latencyMs: 100 })}
        const controller = new AbortController();
        sim.clock.setTimeout(() => controller.abort(), ${wait ? 1_100 : 550});
        const options = { wait: ${wait}, signal: controller.signal };
        const calls = upTo(1_600).map((n) => jobs.create('j' + n, { n }, options));
        const { length: result } = await sim.settle(Promise.all(calls));`);
        expect(result).toBe(1_600);
      },
    );

    test('a node with 600 pending creations stops within ten seconds while the store is unavailable', () => {
      const result = resultOf(`${simulation()}
        sim.store.cut();
        const began = sim.clock.now();
        await sim.settle(Promise.allSettled([add(600), cluster.stop()]));
        const result = sim.clock.now() - began;`);
      expect(result).toBeLessThan(10_000);
    });

    describePostgresClusters((openCluster) => {
      test('concurrent creations with `tx` are rolled back with their savepoint, or committed with their transaction', async () => {
        const result = resultOf(`
          import { createCluster } from 'chartmesh';
          import pg from 'pg';
          const pool = new pg.Pool(${JSON.stringify((await openCluster()).store)});
          const cluster = createCluster();
          const config = { host: '127.0.0.1', port: ${await freePort()}, clusterSecret: '${'s3cret'.repeat(6)}' };
          await cluster.start({ ...config, store: postgresStore(pool) });
          const machine = sequence().step('run', () => 1).done();
          const jobs = entities(cluster, defineKind({ name: 'jobs', machine }));
          await jobs.started;
          const tx = await pool.connect();
          const add = (keys) => Promise.all([...keys].map((key) => jobs.create(key, {}, { tx })));
          await tx.query('begin');
          await add('abc');
          await tx.query('savepoint more');
          await add('def');
          await tx.query('rollback to more');
          await add('ghi');
          await tx.query('commit');
          tx.release();
          let result = '';
          for (const key of 'abcdefghi') if (await jobs.get(key).snapshot()) result += key;
          await cluster.stop();
          await pool.end();`);
        expect(result).toBe('abcghi');
      });
    });
  });
});
