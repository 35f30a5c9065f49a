import { join } from 'node:path';
import { expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { Program } from '../support/program.ts';
import { describeRelease, PREVIOUS } from './release.ts';

const RESTART = `
  const { createSimulation } = await import(process.argv[1]);
  const sim = createSimulation({ seed: 11, nodes: 4 });
  sim.start();
  await sim.waitForConvergence();
  sim.kill('n2');
  await sim.advance(30_000);
  sim.start('n2');
  await sim.waitForConvergence();
  console.log(sim.traceHash);`;

async function hashIn(folder: string): Promise<string> {
  const entry = join(folder, 'dist/testing/index.js');
  const program = new Program(['--input-type=module', '-e', RESTART, entry]);
  expect(await program.exit(), program.log).toBe(0);
  return program.stdout;
}

describeRelease(PREVIOUS, 'a simulation beside release', () => {
  test('has the same `traceHash` after a crash and a restart', async () => {
    const released = await hashIn(releaseFolder(PREVIOUS));
    expect(released).toMatch(/^[0-9a-f]{64}\n$/);
    expect(await hashIn(process.cwd())).toBe(released);
  });
});
