/** Checks that examples/agent matches its recipe, compiles, and passes its own tests. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { everyBlockOf } from '../../harness/manual/blocks.ts';
import { installedProject } from '../package/framework-project.ts';
import { packedTarball } from '../package/packed.ts';
import { Program } from '../support/program.ts';
import { copyExample, EXAMPLE, LONG, PACKAGE_FILE } from './agent-project.ts';

const unindented = (code: string) => code.replace(/^ +/gm, '');

async function run(...args: readonly string[]): Promise<Program> {
  const cwd = installedProject(packedTarball().path, 'module', PACKAGE_FILE);
  copyExample(cwd);
  const program = new Program(args, { cwd });
  onTestFinished(() => program.dispose());
  expect(await program.exit(240_000), program.log).toBe(0);
  return program;
}

test('each code block of docs/recipes/agent.md is an excerpt of a file in examples/agent', () => {
  for (const block of everyBlockOf('docs/recipes/agent.md', 'ts')) {
    const [, file = '', code = ''] = /^\/\/ (\S+)\n(.+)$/s.exec(block) ?? [];
    expect(unindented(readFileSync(join(EXAMPLE, file), 'utf8'))).toContain(unindented(code));
  }
});

describe('the agent example', () => {
  test('passes its own tests', LONG, async () => {
    const { stdout } = await run('--test', '--test-reporter=tap');
    expect(stdout).toContain('# pass 22\n# fail 0\n');
  });

  test('compiles', { ...LONG }, async () => {
    await run('node_modules/typescript/bin/tsc');
  });
});
