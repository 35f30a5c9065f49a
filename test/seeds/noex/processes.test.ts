/** Runs station.ts in real processes, against the build of the package. */
import { readFileSync } from 'node:fs';
import { transformSync } from 'esbuild';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { NodeId } from '../../../src/index.ts';
import { freePort } from '../../support/free-port.ts';
import { peersOf, startNode } from '../support/nodes.ts';
import { killPrograms, Program } from '../support/program.ts';
import { createProject, type Project } from '../support/project.ts';

const KEY = 'the weather is the same for all stations';

let project: Project;
beforeAll(() => {
  project = createProject();
  const source = readFileSync(new URL('station.ts', import.meta.url), 'utf8');
  project.write('station.mjs', transformSync(source, { loader: 'ts', format: 'esm' }).code);
  project.write('station.cjs', transformSync(source, { loader: 'ts', format: 'cjs' }).code);
});
afterEach(killPrograms);
afterAll(() => project?.remove());

async function launch(file: string, name: string, seeds: readonly string[], env = {}) {
  const port = await freePort();
  const args = [file, name, `${port}`, ...seeds];
  const program = new Program({ cwd: project.folder, args, env: { STATION_KEY: KEY, ...env } });
  return { program, id: `${name}@127.0.0.1:${port}` };
}

test('ESM and CommonJS processes meet by gossip, and distinguish a stop from a crash', async () => {
  const office = await startNode('office', { clusterSecret: KEY });
  const losses: string[] = [];
  office.onNodeDown((id, reason) => losses.push(`${id} ${reason}`));
  const ridge = await launch('station.cjs', 'ridge', [office.getLocalNodeId()]);
  await ridge.program.untilLine(/^found office$/);
  const summit = await launch('station.mjs', 'summit', [ridge.id]);
  await summit.program.untilLine(/^found office$/);
  await ridge.program.untilLine(/^found summit$/);
  await expect.poll(() => peersOf(office)).toEqual(['ridge', 'summit']);

  await summit.program.end('SIGKILL');
  await ridge.program.untilLine(/^lost summit/);
  await expect.poll(() => losses).toHaveLength(1);
  expect(await ridge.program.end('SIGTERM')).toEqual({ code: 0, signal: null });
  await expect.poll(() => losses).toHaveLength(2);

  expect(losses).toEqual([`${summit.id} connection_closed`, `${ridge.id} graceful_shutdown`]);
  expect(ridge.program.lines).toEqual([
    'status starting',
    'status running',
    'found office',
    'found summit',
    'lost summit by connection_closed',
    'status stopping',
    'status stopped',
  ]);
});

test('a process answers HTTP before its node starts, and serves its behaviors after', async () => {
  const office = await startNode('office', { clusterSecret: KEY });
  const port = await freePort();
  const { program, id } = await launch('station.mjs', 'summit', [office.getLocalNodeId()], {
    STATION_DISPLAY: `${port}`,
  });
  const display = async () => (await fetch(`http://127.0.0.1:${port}/`)).text();

  await program.untilLine(/^display on$/);
  expect(await display()).toBe('stopped');
  program.write('start\n');
  await program.untilLine(/^found office$/);
  expect(await display()).toBe('1 in range');

  await expect.poll(() => peersOf(office)).toEqual(['summit']);
  const gauge = await office.actors.spawn('rain-gauge', { on: NodeId.parse(id) });
  gauge.send(4);
  gauge.send(7);
  expect(await gauge.ask('total')).toBe(11);
});
