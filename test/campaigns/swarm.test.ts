/** Plans of the campaign `swarm` that have once failed, saved as they were drawn. */
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { Program } from '../support/program.ts';

const FOLDER = fileURLToPath(new URL('../../campaigns/swarm/', import.meta.url));

test.each([
  ['long-calls', 'nodes stop keeping their shares beside a worker with long calls'],
  ['long-calls-in-parallel', 'nodes stop keeping their shares beside long parallel steps'],
  ['slow-store', 'a steady service waits longer, but keeps up, if the store is slow'],
  ['crowded-kind', 'the console reports the calls that time out under maxAwake'],
  ['deferred-asks', 'the console reports the deferred asks that time out'],
  ['restart-in-a-deploy', 'a restart is refused for a kept output of another version'],
  ['slow-restart', 'restarted workers need over a second to serve rooms on slow links'],
  ['slow-metadata', 'a change of metadata travels for up to 300 ms'],
  ['stop-while-joining', 'a worker with running steps is stopped before it has joined'],
  ['reset-slow-link', 'a reset loses a message under way, and a worker pauses as it reconnects'],
])('the plan %s breaks no rule, although %s', async (name) => {
  const args = ['--plan', `${FOLDER}plans/${name}.json`];
  const program = new Program(['--expose-gc', `${FOLDER}run.mjs`, ...args]);
  onTestFinished(() => program.dispose());
  expect(await program.exit(100_000), program.log).toBe(0);
  expect(program.stdout).toMatch(/^seed \d+: passed$/m);
});

test('the rule for steady services allows for a slow store, but still finds its planted bug', async () => {
  const script = `
    import { readFileSync } from 'node:fs';
    import { pathToFileURL } from 'node:url';
    import { withBundle } from './campaigns/planted-bugs/search.mjs';
    import { SWARM_MUTANTS } from './campaigns/planted-bugs/swarm.mjs';
    import { play } from './campaigns/swarm/play.mjs';
    const { edits } = SWARM_MUTANTS.find(({ name }) => name === 'a backlog keeps its share');
    const plan = JSON.parse(readFileSync('campaigns/swarm/plans/slow-store.json', 'utf8'));
    const { findings } = await withBundle('campaigns/swarm/from-sources.mjs', edits, async (file) =>
      play(await import(pathToFileURL(file)), plan),
    );
    console.log(findings.join('\\n'));`;
  const program = new Program(['--expose-gc', '--input-type=module', '--eval', script]);
  onTestFinished(() => program.dispose());
  expect(await program.exit(100_000), program.log).toBe(0);
  expect(program.stdout).toContain('a steady service falls behind a backlog');
});

test('a seed with `forgetSoonerMs` passes, and finds a planted bug that deletes the failed jobs instead', async () => {
  const script = `
    import { pathToFileURL } from 'node:url';
    import { withBundle } from './campaigns/planted-bugs/search.mjs';
    import { planFor } from './campaigns/swarm/plan/plan.mjs';
    import { play } from './campaigns/swarm/play.mjs';
    import { edit } from './harness/bundle.mjs';
    const bug = edit('src/durable/kind.ts', '[state, kept(ms)]', "['failed', kept(ms)]");
    for (const edits of [[], [bug]]) {
      const { findings } = await withBundle('campaigns/swarm/from-sources.mjs', edits, async (file) => {
        const chartmesh = await import(pathToFileURL(file));
        return play(chartmesh, planFor(chartmesh, 1006));
      });
      console.log(JSON.stringify(findings.map(([rule]) => rule)));
    }`;
  const program = new Program(['--expose-gc', '--input-type=module', '--eval', script]);
  onTestFinished(() => program.dispose());
  expect(await program.exit(100_000), program.log).toBe(0);
  expect(program.stdout).toBe('[]\n["a job is deleted before its time"]\n');
});
