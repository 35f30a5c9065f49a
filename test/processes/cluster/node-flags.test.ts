/** Real processes under `node --watch`, `node --run` and `node --permission`. */
import { expect, onTestFinished, test } from 'vitest';
import { folderWith } from '../../manual/programs/load-source.ts';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';

function run(flags: readonly string[], cwd: string): Program {
  const program = new Program(flags, { cwd });
  onTestFinished(() => program.dispose());
  return program;
}

/** The id of the process that the watcher or the runner has started. It ends with the test. */
async function innerPid(program: Program): Promise<number> {
  const pid = Number((await program.until(/pid (\d+)/))[1]);
  onTestFinished(() => {
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // It has exited.
    }
  });
  return pid;
}

// A terminal signals both processes, but the kernel merges two signals that are pending together. So
// this program signals the watcher once it has got its own. Its clock stands still in between, so
// that a busy computer cannot delay the repetition. SIGUSR2 ends the work that the stop waits for.
const WORKING = `
const now = performance.now.bind(performance);
let frozenAt;
performance.now = () => frozenAt ?? now();
const { createTestCluster } = await import('chartmesh/testing');
const cluster = createTestCluster();
cluster.status$.subscribe((status) => console.log(status));
await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true, leaveTimeoutMs: 100_000 });
cluster.waitUntil(new Promise((resolve) => process.once('SIGUSR2', resolve)));
// A further listener would put the application in charge of the stop, so this wraps the node's.
const [listener] = process.listeners('SIGINT');
const wrapper = (signal) => {
  const isFirst = frozenAt === undefined;
  frozenAt ??= now();
  listener(signal);
  if (isFirst) return process.kill(process.ppid, 'SIGINT');
  frozenAt = undefined;
  console.log('repeated');
};
process.on('SIGINT', wrapper).off('SIGINT', listener);
console.log('pid ' + process.pid);
`;

test('under `node --watch`, a Ctrl-C that the watcher repeats lets the stop finish', async () => {
  const program = run(['--watch', 'main.mjs'], folderWith({ 'main.mjs': WORKING }));
  const pid = await innerPid(program);
  process.kill(pid, 'SIGINT');
  await program.until(/repeated/);
  process.kill(pid, 'SIGUSR2');
  await program.exit();
  expect(program.stdout).toContain('stopping\nstopped');
  expect(program.stderr).not.toContain('second signal');
});

test('`node --run` exits on SIGTERM without passing it on, as the manual says', async () => {
  const program = run(
    ['--run', 'start'],
    folderWith({
      'package.json': JSON.stringify({ scripts: { start: `"${process.execPath}" main.mjs` } }),
      'main.mjs': `process.on('SIGTERM', () => console.log('got SIGTERM'));
        process.on('SIGUSR2', () => setImmediate(() => (console.log('alive'), process.exit())));
        setInterval(() => {}, 1_000);
        console.log('pid ' + process.pid);`,
    }),
  );
  const pid = await innerPid(program);
  program.child.kill('SIGTERM');
  await expect.poll(() => program.child.signalCode).toBe('SIGTERM');
  process.kill(pid, 'SIGUSR2');
  await program.exit();
  expect(program.stdout).toBe(`pid ${pid}\nalive\n`);
});

/** Runs `start` under the permission model, and returns what the program prints. */
async function outcomeOf(start: string, flags: readonly string[]): Promise<string> {
  const source = `import { Cluster, createGuest } from 'chartmesh';
    import { memoryStore, sqliteStore } from 'chartmesh/durable';
    const node = { nodeName: 'a', host: '127.0.0.1', port: ${await freePort()} };
    await ${start}.then(
      () => console.log('started'),
      ({ name, reason, hint }) => console.log(name, reason, hint),
    );
    await Cluster.stop();`;
  const all = ['--permission', '--allow-fs-read=*', ...flags, 'main.mjs'];
  const program = run(all, folderWith({ 'main.mjs': source }));
  expect(await program.exit(), program.log).toBe(0);
  return program.stdout;
}

test.each(['Cluster.start(node)', "createGuest({ seeds: ['127.0.0.1:' + node.port] })"])(
  'without `--allow-net`, %s rejects and names the flag',
  async (start) => {
    expect(await outcomeOf(start, [])).toMatch(/^ClusterStartError network_denied .*--allow-net/);
  },
);

test('with `--allow-net`, a node starts under the permission model', async () => {
  const start = 'Cluster.start({ ...node, store: memoryStore() })';
  expect(await outcomeOf(start, ['--allow-net'])).toBe('started\n');
});

test.each([[['--allow-fs-write=*']], [[]]])(
  'under the permission model with %j, a start with SQLite rejects and names the remedy',
  async (flags) => {
    const start = "Cluster.start({ ...node, store: sqliteStore('a.db') })";
    expect(await outcomeOf(start, ['--allow-net', ...flags])).toMatch(
      /^ClusterStartError store .*without `--permission`, or use postgresStore/,
    );
  },
);
