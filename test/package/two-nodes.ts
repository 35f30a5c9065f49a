/** The first program of docs/cluster/membership.md, as two processes of an installed project. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { blockOf } from '../../harness/manual/blocks.ts';
import { freePort } from '../support/free-port.ts';
import { Program, type ProgramOptions } from '../support/program.ts';

const FILE = 'node.mjs';

/** Expects the two nodes to find each other, and both processes to end by themselves. */
export async function expectNodesMeet(
  folder: string,
  nodeOptions: readonly string[] = [],
  runtime: ProgramOptions = {},
): Promise<void> {
  // Without this listener the node would end the process, and so hide a handle that keeps it alive.
  const source = blockOf('docs/cluster/membership.md', '// member.ts');
  writeFileSync(join(folder, FILE), `process.once('SIGINT', () => Cluster.stop());\n${source}`);

  const env = {
    ...process.env,
    ...runtime.env,
    CHARTMESH_SECRET: 'a secret of thirty-two characters or more',
  };
  const [a, b] = [`a@127.0.0.1:${await freePort()}`, `b@127.0.0.1:${await freePort()}`];
  const run = (id: string, ...seeds: readonly string[]) => {
    const [name = '', port = ''] = id.split('@127.0.0.1:');
    return new Program([...nodeOptions, FILE, name, port, ...seeds], {
      ...runtime,
      cwd: folder,
      env,
    });
  };
  const programs = [run(a)];
  try {
    await programs[0]?.until(new RegExp(a));
    programs.push(run(b, a));
    await programs[0]?.until(new RegExp(`up: ${b}`));
    await programs[1]?.until(new RegExp(`up: ${a}`));
    for (const program of programs) {
      program.child.kill('SIGINT');
      expect(await program.exit(), program.log).toBe(0);
    }
  } finally {
    for (const program of programs) program.dispose();
  }
}
