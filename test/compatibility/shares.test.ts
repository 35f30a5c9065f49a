/**
 * Programs that work on 0.6.0 must keep working. These are the ones most likely to be broken
 * because a node now and then keeps its share of a limit's permits, or holds back a step.
 */
import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { describeRelease } from './release.ts';

const OLD = '0.6.0';
/** Two nodes. `kindName` is an expression of the node's `name`. */
const simulation = (kindName: string, options: string) => `
import { defineKind, entities, limits } from 'chartmesh/durable';
import { limit, sequence } from 'chartmesh/machine';
import { createSimulation } from 'chartmesh/testing';
const [ran, on] = [[], {}];
const call = ({ input }) => {
  ran.push(input.tenant);
  if (input.tenant === 'outer') return new Promise((done) => (on.inner = done));
  if (input.tenant === 'inner') on.inner();
  return new Promise((done) => sim.clock.setTimeout(done, 400));
};
const onStart = ({ name, cluster }) => {
  const machine = sequence().step('call', call, ${options}).done();
  on[name] = entities(cluster, defineKind({ name: ${kindName}, machine }));
};
const sim = createSimulation({ seed: 1, nodes: 2, onStart });
sim.start();
await sim.advance(10_000);
const add = (jobs, tenant, length) =>
  sim.settle(Promise.all(Array.from({ length }, (_, n) => jobs.create(tenant + n, { tenant }))));
`;

describeRelease(OLD, 'permits of a limit that two nodes share, in programs for release', () => {
  describe.each([OLD, 'today'])('on %s', (build) => {
    function resultOf(program: string): unknown {
      const args = [
        '--input-type=module',
        '--eval',
        `${program}\nconsole.log(JSON.stringify(result));`,
      ];
      const cwd = build === OLD ? releaseFolder(OLD) : '.';
      return JSON.parse(
        execFileSync(process.execPath, args, { cwd, encoding: 'utf8', timeout: 120_000 }),
      );
    }

    test('a node with a backlog lets a job of another node run, and starts nothing once the limit is paused', () => {
      const result = resultOf(`${simulation('name', "{ limit: limit('api', { concurrency: 2 }) }")}
        await add(on.n1, 'bulk', 30);
        await sim.advance(1_000);
        await add(on.n2, 'single', 1);
        await sim.advance(700);
        await sim.settle(limits(sim.node('n2').cluster).pause('api'));
        const before = ran.length;
        await sim.advance(3_000);
        const result = { hasYielded: ran.includes('single'), during: ran.length - before };`);
      expect(result).toEqual({ hasYielded: true, during: 0 });
    });

    test('a node with a backlog gives up a permit to a step for which a running step of another node waits', () => {
      const result = resultOf(`${simulation('name', "{ limit: limit('api', { concurrency: 2 }) }")}
        await add(on.n2, 'outer', 1);
        await sim.advance(100);
        await add(on.n1, 'bulk', 40);
        await sim.advance(1_000);
        await add(on.n2, 'inner', 1);
        await sim.advance(1_000);
        const result = ran.includes('inner');`);
      expect(result).toBe(true);
    });

    test.each([
      [0, 1_000],
      [2, 3_000],
    ])(
      'a step for which a running step waits gets a permit despite a backlog, if it is added right after that step starts, behind %i others',
      (others, withinMs) => {
        const result =
          resultOf(`${simulation('name', "{ limit: limit('api', { concurrency: 2 }) }")}
        await add(on.n1, 'bulk', 60);
        await sim.advance(900);
        await add(on.n2, 'outer', 1);
        await add(on.n2, 'other', ${others});
        await sim.until(() => ran.includes('outer'));
        await add(on.n2, 'inner', 1);
        await sim.advance(${withinMs});
        const result = ran.includes('inner');`);
        expect(result).toBe(true);
      },
    );

    test('a step for which a running step waits gets a permit despite a backlog, if it was queued before that step started', () => {
      const result = resultOf(`${simulation('name', "{ limit: limit('api', { concurrency: 2 }) }")}
        await add(on.n1, 'bulk', 60);
        await sim.advance(900);
        await add(on.n2, 'outer', 1);
        await add(on.n2, 'inner', 1);
        const result = [ran.includes('outer')];
        await sim.until(() => ran.includes('outer'));
        await sim.advance(2_500);
        result.push(ran.includes('inner'));`);
      expect(result).toEqual([false, true]);
    });

    test('the jobs of a tenant with `perGroup: 1` run one after another, without idle time between them', () => {
      const options = "{ limit: limit('cpu', { perNode: 1, perGroup: 1 }), group: () => 'big' }";
      const result = resultOf(`${simulation("'jobs'", options)}
        await add(on.n1, 'big', 10);
        await sim.advance(1_900);
        const result = [ran.length];
        await sim.advance(3_000);
        result.push(ran.length);`);
      expect(result).toEqual([5, 10]);
    });
  });
});
