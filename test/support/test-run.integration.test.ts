/** Runs temporary test files with the project's Vitest configuration, as `npm test` does. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import config from '../../vitest.config.ts';
import { Program } from './program.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** The options that all projects share, without the projects, whose setup takes long. */
const CONFIG = `import config from '../../vitest.config.ts';
export default { test: { ...config.test, projects: undefined, include: [process.env.PLANTED] } };`;

async function runPlanted(tests: string) {
  mkdirSync(join(ROOT, '.tmp'), { recursive: true });
  const folder = mkdtempSync(join(ROOT, '.tmp/planted-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [file, configFile] = [join(folder, 'planted.test.ts'), join(folder, 'config.ts')];
  writeFileSync(file, `import { expect, test } from 'vitest';\n${tests}`);
  writeFileSync(configFile, CONFIG);
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(VITEST|CHARTMESH_REPORT$|FORCE_COLOR$)/.test(name),
  );
  const own = { PLANTED: file, NO_COLOR: '1', npm_lifecycle_event: 'test' };
  const vitest = new Program(['node_modules/vitest/vitest.mjs', 'run', '--config', configFile], {
    cwd: ROOT,
    env: { ...Object.fromEntries(inherited), ...own },
  });
  onTestFinished(() => vitest.dispose());
  return { code: await vitest.exit(), output: vitest.stdout + vitest.stderr };
}

/** Code that prints `text` in each of the three ways in which the product prints. */
const printing = (text: string) => `
  console.log('console of ${text}');
  process.stderr.write('chartmesh [NODE_DOWN] log of ${text}\\n');
  process.emitWarning('warning of ${text}', { code: 'CHARTMESH_ADDRESS' });
  await new Promise((resolve) => setImmediate(resolve));`;

test('a test without an assertion fails the run', async () => {
  const { code, output } = await runPlanted(`test('is empty', () => {});`);
  expect(output).toMatch(/> is empty\nError: expected any number of assertion, but got none/);
  expect(code).toBe(1);
});

test('every Vitest project inherits the rule that a test needs an assertion', () => {
  const projects = config.test?.projects ?? [];
  expect(projects.length).toBeGreaterThan(1);
  for (const project of projects) {
    expect(project).toHaveProperty('extends', true);
    expect(project).not.toHaveProperty('test.expect');
  }
});

test('a failing test shows its error and its output, and a passing test shows nothing', async () => {
  const { code, output } = await runPlanted(`
    test('passes', async () => { ${printing('the first')} expect(1 + 1).toBe(2); });
    test('fails', async () => { ${printing('the second')} expect(1 + 1).toBe(3); });`);
  expect(output).toContain('expected 2 to be 3');
  expect(output.match(/\w+ of the (?:first|second)$/gm)).toEqual([
    'console of the second',
    'log of the second',
    'warning of the second',
  ]);
  expect(output).toMatch(/Tests +1 failed \| 1 passed \(2\)/);
  expect(code).toBe(1);
});

test('a warning that does not come from chartmesh is printed, and an unhandled rejection fails the test run', async () => {
  const { code, output } = await runPlanted(`test('passes', async () => {
    process.emitWarning('this is outdated', 'DeprecationWarning');
    Promise.reject(new Error('nobody catches this'));
    await new Promise((resolve) => setImmediate(resolve));
    expect(1 + 1).toBe(2);
  });`);
  expect(output).toContain('DeprecationWarning: this is outdated');
  expect(output).toMatch(/Unhandled Rejection.*\nError: nobody catches this/);
  expect(code).toBe(1);
});
