/** Runs the command line of any build. */
import { join } from 'node:path';
import { run } from '../../harness/child-process.mjs';
import { type Build, folderOf, type StartedMember } from './member.ts';
import { SECRET } from './mixed-cluster.ts';

/** The JSON lines that the command of this build prints. Another exit code than `code` rejects. */
export async function command(
  build: Build,
  seed: StartedMember,
  args: readonly string[],
  code = 0,
) {
  const { status, stdout, stderr } = await run(
    process.execPath,
    [join(folderOf(build), 'dist/cli/main.js'), ...args, '--json', '--timeout=30'],
    { env: { ...process.env, CHARTMESH_SECRET: SECRET, CHARTMESH_SEEDS: seed.id } },
  );
  if (status !== code) throw new Error(`the command has ended with ${status}: ${stderr}`);
  return stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
}
