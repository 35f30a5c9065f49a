/** The home page of the site: its programs do what the page says. */
import { describe, expect, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { runFiles, runProgram } from '../pages/run-program.ts';
import { folderWith, replaced, sourceOf } from './load-source.ts';

const program = blockOf('docs/home.md', '// shop.ts');
const TO_THE_END = `
  await order.result();
  console.log((await order.snapshot())?.value);
  await Cluster.stop();`;

test('the first program of the home page, started as the page says, calls the service of another process', async () => {
  const source = blockOf('docs/home.md', '// greet.mjs');
  const page = sourceOf('docs/home.md')
    .replaceAll('4001', `${await freePort()}`)
    .replaceAll('4002', `${await freePort()}`);
  const [first = '', second = ''] = page.match(/(?<=`node greet\.mjs )[^`]+/g) ?? [];
  const server = runProgram(`${source}console.log('ready');`, { args: first.split(' ') });
  await server.until(/ready\n/);

  const caller = runProgram(source, { args: second.split(' ') });
  await caller.until(/\n/);
  expect(page).toContain(`prints \`${caller.stdout.trim()}\``);
  expect(server.stderr + caller.stderr).toBe('');
});

describe('the order on the home page', () => {
  test('charges the order, and does not charge it again when the program runs a second time', async () => {
    const cwd = folderWith({});
    for (const printed of [/^charging with the key orders\/o-17\S+\npaid\n$/, /^paid\n$/]) {
      const shop = runFiles({ 'shop.ts': program + TO_THE_END }, 'shop.ts', { cwd });
      expect([await shop.exit(), shop.stdout, shop.stderr]).toEqual([
        0,
        expect.stringMatching(printed),
        '',
      ]);
    }
  });

  test('repeats the charge of a killed process with the same idempotency key', async () => {
    const cwd = folderWith({});
    const hanging = replaced(program, /console\.log\(`.*`\)/, 'new Promise(() => $&)');
    const killed = runFiles({ 'shop.ts': hanging }, 'shop.ts', { cwd });
    await killed.until(/charging.*\n/);
    killed.child.kill('SIGKILL');
    await killed.exit();

    const next = runFiles({ 'shop.ts': program + TO_THE_END }, 'shop.ts', { cwd });
    expect(await next.exit(), next.log).toBe(0);
    expect(next.stdout).toBe(`${killed.stdout}paid\n`);
  });
});

test('the home page shows the same `explore` trace as the tutorial, whose test verifies that trace', () => {
  expect(blockOf('docs/home.md', 'Violated')).toBe(blockOf('docs/start/tutorial.md', 'Violated'));
});
