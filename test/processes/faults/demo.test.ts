import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { cookieAt } from '../../cli/page/serving.ts';
import { Program } from '../../support/program.ts';
import { measure } from '../../support/timing.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const programs: Program[] = [];

function run(args: readonly string[], extraEnv: NodeJS.ProcessEnv = {}): Program {
  // Remove the host's colour settings, so that the output is that of a plain shell pipe.
  const { NO_COLOR, FORCE_COLOR, ...env } = process.env;
  const program = new Program(args, { cwd: root, env: { ...env, ...extraEnv } });
  programs.push(program);
  return program;
}

afterEach(() => {
  for (const program of programs.splice(0)) program.dispose();
});

test('the demo shows an order that ships after its node is killed, the return of that node, and a graceful stop', async () => {
  const startedMs = performance.now();
  const demo = run(['scripts/demo.mjs']);
  const code = await demo.exit();

  expect(code, demo.log).toBe(0);
  measure('demo: from start to exit', performance.now() - startedMs);
  expect(demo.stderr).toBe('');
  const { stdout } = demo;
  expect(stdout.split('\n')[0]).toBe(
    'chartmesh demo: a cluster forms, an order is paid, its node is killed, and the order ships.',
  );
  expect(stdout).not.toContain(' -> ');
  expect(stdout).toMatch(/=> all three see each other, \d+ ms after the process of c began\n/);
  expect(stdout).toMatch(/=> a and c report b down \(connection_closed\) after \d+ ms\n/);
  expect(stdout).toMatch(/=> (o-\d+) is paid, .*SIGKILL.*=> [ac] has shipped \1, /s);
  expect(stdout).toMatch(/=> b is up everywhere \d+ ms after its process began; uid \w+ became/);
  expect(stdout).toMatch(/=> a and b report c down \(graceful_shutdown\) after \d+ ms; c exited/);
  expect(stdout).toMatch(
    /\nShown in \d+\.\d s: mesh complete \d+ ms after .*,\na killed node noticed in \d+ ms, back in \d+ ms, a goodbye heard in \d+ ms\.\n$/,
  );
  // Plain lines that fit a terminal, since this is a pipe.
  expect(stdout).not.toContain('\u001b');
  expect(Math.max(...stdout.split('\n').map((line) => line.length))).toBeLessThanOrEqual(100);
});

test('with an old SQLite the demo prints no warning', async () => {
  const demo = run(['scripts/demo.mjs']);
  expect(await demo.exit(), demo.log).toBe(0);
  expect(demo.stderr).toBe('');
  expect(Math.max(...demo.stdout.split('\n').map((line) => line.length))).toBeLessThanOrEqual(100);
});

test('with --transitions the demo also prints each transition', async () => {
  const demo = run(['scripts/demo.mjs', '--transitions']);
  expect(await demo.exit(), demo.log).toBe(0);
  const { stdout } = demo;
  expect(stdout).toMatch(/ a {5}cluster {3}starting\.binding {5}-> starting\.joining\n/);
  expect(stdout).toMatch(/ c {5}cluster {3}starting\.joining {5}-> running\n/);
  for (const [node, peer] of ['ab', 'ac', 'ba', 'bc', 'ca', 'cb']) {
    expect(stdout).toMatch(new RegExp(` ${node} +peer ${peer} +\\S+ +-> connected\\.alive\n`));
  }
  expect(stdout).toMatch(
    / b {5}(o-\d+) +open +-> paid\n.*SIGKILL.* [ac] {5}\1 +paid +-> shipped\n/s,
  );
});

const DURABLE =
  'with %s, an order completes after a kill, using only the packages of `npm install`';
test.each(['--durable'])(DURABLE, async (option) => {
  const demo = run(['scripts/demo.mjs', option]);
  expect(await demo.exit(), demo.log).toBe(0);
  expect(demo.stderr).toMatch(
    /^chartmesh \[NODE_DOWN] node down: service@[^\n]*\nchartmesh \[STEP_FAILED_INTERRUPTED] entity orders\/o-17: [^\n]*\n$/,
  );
  const { stdout } = demo;
  expect(stdout.split('\n')[0]).toBe(
    'chartmesh demo: an order outlives the process of its service.',
  );
  expect(stdout).toMatch(/ s {2}the service was killed\n/);
  expect(stdout).toMatch(/ s {2}order o-17 is "complete"\n/);
  expect(stdout).toMatch(/ s {2}the bank has taken 420 cents\n$/);
  expect(Math.max(...stdout.split('\n').map((line) => line.length))).toBeLessThanOrEqual(100);
});

test('with --stay a fourth node joins by the command line that is printed', async () => {
  const demo = run(['scripts/demo.mjs', '--stay']);
  const [, page = ''] = await demo.until(
    /The page of the cluster: (http:\/\/127\.0\.0\.1:\d+\/\?token=\S+)\n/,
  );
  const headers = { cookie: await cookieAt(page) };
  expect((await fetch(new URL('/', page), { headers })).status).toBe(200);
  const [, command = ''] = await demo.until(/\n {2}node (\S.+)\n/);
  const d = run([...command.split(' '), '--transitions']);
  const [, secret = '', ls = ''] = await demo.until(/ {2}CHARTMESH_SECRET='(.+)' node (.+)\n/);
  await run(ls.split(' '), { CHARTMESH_SECRET: secret }).until(/order/);

  for (const node of ['a', 'b', 'c']) {
    await demo.until(new RegExp(` ${node} reports d@\\S+ up\n`));
    await d.until(new RegExp(` d +peer ${node} +\\S+ +-> connected\\.alive\n`));
  }

  demo.child.kill('SIGINT');
  expect(await demo.exit(), demo.log).toBe(0);
  for (const node of ['a', 'b', 'c']) {
    await d.until(new RegExp(` d +peer ${node} +connected\\.alive +-> disconnected\\.left\n`));
    await d.until(new RegExp(` d reports ${node}@\\S+ down \\(graceful_shutdown\\)\n`));
  }
  d.child.kill('SIGINT');
  expect(await d.exit(), d.log).toBe(0);
  expect(d.stdout).toMatch(/ d +cluster +stopping\.closing +-> stopped\n$/);
});

test('a demo that cannot start a node reports it, stops the others and exits with 1', async () => {
  const code = "if(process.argv.includes('b'))process.exit(3)";
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${code}` };
  const demo = run(['scripts/demo.mjs', '--transitions'], env);
  expect(await demo.exit(), demo.log).toBe(1);
  expect(demo.stderr).toBe('demo failed: node b ended (3)\n');
  expect(demo.stdout).toMatch(/ a +cluster +stopping\.closing +-> stopped\n$/);
});

test('a node started by hand reports an invalid option and exits with 1', async () => {
  const d = run(['scripts/demo/node.mjs', '--name', 'not a name']);
  expect(await d.exit(), d.log).toBe(1);
  expect(d.stderr).toMatch(/^Invalid cluster configuration: nodeName /);
});
