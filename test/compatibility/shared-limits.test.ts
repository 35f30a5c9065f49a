/**
 * Programs that work on 0.7.0 must keep working. These are the ones most likely to be broken by
 * today's handling of backlogs that share a limit, and of creations that wait in the inbox.
 */
import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import type { AppScene } from './app.ts';
import { describeStores } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.7.0';
/**
 * Code for a simulation of two nodes. `serve` is an expression that each node evaluates at its
 * start, with its `name` and `cluster` in scope.
 */
const simulation = (serve: string) => `
import { defineKind, entities } from 'chartmesh/durable';
import { limit, sequence } from 'chartmesh/machine';
import { createSimulation } from 'chartmesh/testing';
import { createMachine } from 'xstate';
const [ran, on] = [[], {}];
const onStart = ({ name, cluster }) => void (on[name] = ${serve});
const sim = createSimulation({ seed: 1, nodes: 2, onStart });
const times = (length, call) => sim.settle(Promise.all(Array.from({ length }, (_, n) => call(n))));
`;
const services = `${simulation('entities(cluster, kindOf(name))')}
const call = (name) => ({ input }) => {
  ran.push(name);
  return new Promise((done) => sim.clock.setTimeout(done, input.ms));
};
const options = { limit: limit('api', { concurrency: 4 }) };
const kindOf = (name) =>
  defineKind({ name, machine: sequence().step('call', call(name), options).done() });
const add = (jobs, length, ms) => times(length, (n) => jobs.create('j' + n, { ms }));
sim.start();
await sim.advance(10_000);
`;
/** The creations wait until n2 starts. */
const creations = (machine: string, inputs: string) => `
${simulation(`name === 'n2' && entities(cluster, defineKind({ name: 'jobs', machine: ${machine} }))`)}
sim.start('n1');
await sim.advance(3_000);
const jobs = entities(sim.node('n1').cluster, { name: 'jobs' }, { store: sim.store });
for (const [count, input] of ${inputs})
  await times(count, () => jobs.create('a', input, { wait: false, ifExists: 'replaceFinished' }));
sim.start('n2');
await sim.advance(10_000);
`;

async function mailer({ cluster, durable, machine }: AppScene) {
  const limit = machine.limit('smtp', { concurrency: 2 });
  const job = machine
    .sequence()
    .step('send', () => {}, { limit })
    .done();
  const mails = durable.entities(cluster, durable.defineKind({ name: 'mails', machine: job }));
  await mails.started;
  return { mails };
}

describeRelease(OLD, 'programs with shared limits, written for release', () => {
  describe.each([OLD, 'today'])('on %s', (build) => {
    function resultOf(program: string, result: string): unknown {
      const source = `${program}\nconsole.log(JSON.stringify(${result}));`;
      const cwd = build === OLD ? releaseFolder(OLD) : '.';
      const args = ['--input-type=module', '--eval', source];
      return JSON.parse(
        execFileSync(process.execPath, args, { cwd, encoding: 'utf8', timeout: 120_000 }),
      );
    }

    test.each([
      ['a backlog of long jobs', 30],
      ['a service that holds its share and wants no more', 2],
    ])('a backlog of short jobs keeps half of the permits beside %s', (_, count) => {
      const program = `${services}
        await add(on.n1, 300, 100);
        await add(on.n2, ${count}, ${count > 2 ? 1_200 : 50_000});
        await sim.advance(3_000);
        ran.length = 0;
        await sim.advance(5_000);`;
      expect(resultOf(program, "ran.filter((name) => name === 'n1').length")).toBeGreaterThan(90);
    });

    test('a backlog of short jobs keeps running beside four callers who each await one long job after another', () => {
      const program = `${services}
        await add(on.n1, 400, 100);
        async function work(caller) {
          for (let n = 0; n < 10; n += 1) await (await on.n2.create(caller + n, { ms: 2_000 })).result();
        }
        for (const caller of 'abcd') work(caller).catch(() => {});
        await sim.advance(3_000);
        ran.length = 0;
        await sim.advance(12_000);`;
      expect(resultOf(program, "ran.filter((name) => name === 'n1').length")).toBeGreaterThan(100);
    });

    test('a machine that finishes as it starts runs for each of 270 creations', () => {
      const machine = `createMachine({ initial: 'over', states: { over: { type: 'final', entry: () => ran.push(1) } } })`;
      expect(resultOf(creations(machine, '[[270, {}]]'), 'ran.length')).toBe(270);
    });

    test('a creation with another input runs after 256 equal ones', () => {
      const machine = `sequence().step('run', ({ input }) => void ran.push(input.n)).done()`;
      const program = creations(machine, '[[256, { n: 1 }], [1, { n: 2 }]]');
      expect(resultOf(program, 'ran')).toEqual([1, 2]);
    });
  });

  describeStores((openCluster) => {
    test('an old node and a new node, whose lease also lists the limits of its steps, finish all jobs under one shared limit', async () => {
      const site = await openCluster();
      const today = await site.startApp('today', 'a', mailer);
      const old = await site.startApp(OLD, 'b', mailer);
      for (const [node, prefix] of [
        [today, 'a'],
        [old, 'b'],
      ] as const) {
        await node.call(async ({ mails }, first) => {
          await Promise.all(Array.from({ length: 20 }, (_, n) => mails.create(first + n)));
        }, prefix);
      }
      await expect.poll(() => old.call(({ mails }) => mails.count({ status: 'done' }))).toBe(40);
    });
  });
});
