/** The scheduler of docs/cluster/singletons.md, in real processes. */
import { expect, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { runFiles } from '../pages/run-program.ts';
import { replaced } from './load-source.ts';

async function startNodes(count: number, files: Record<string, string>, code: string) {
  const ports = await Promise.all(Array.from({ length: count }, () => freePort()));
  const main = `
    import { Cluster } from 'chartmesh';
    const port = Number(process.argv[2]);
    const seeds = '${ports.map((port) => `127.0.0.1:${port}`)}';
    await Cluster.start({ nodeName: 'n', host: '127.0.0.1', port, seeds, stopOnSignals: true });
    ${code}`;
  return ports.map((port) =>
    runFiles({ ...files, 'main.ts': main }, 'main.ts', { args: [`${port}`] }),
  );
}

test('the singleton scheduler continues its count on another node when its process stops', async () => {
  const scheduler = replaced(
    blockOf('docs/cluster/singletons.md', '// scheduler.ts'),
    '5_000',
    '200',
  );
  const code = "await import('./scheduler.ts'); console.log('ready');";
  const nodes = await startNodes(3, { 'scheduler.ts': scheduler }, code);
  await Promise.all(nodes.map((node) => node.until(/ready/)));
  const ticks = () =>
    nodes.flatMap(({ stdout }) => stdout.match(/(?<=tick )\d+/g) ?? []).map(Number);
  const next = ticks().length + 2;
  await expect.poll(ticks).toContain(next);
  const owner = nodes.find(({ stdout }) => stdout.includes(`tick ${next}\n`));
  owner?.child.kill('SIGTERM');
  expect(await owner?.exit()).toBe(0);
  await expect.poll(ticks).toContain(ticks().length + 2);
  expect(ticks().sort((a, b) => a - b)).toEqual(ticks().map((_, at) => at + 1));
});
