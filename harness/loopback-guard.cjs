// Keeps this process, and every Node.js process below it, from dialling or looking up anything but
// loopback. Tests, examples, campaigns and benchmarks load this module first.
//
// A node swallows the error of a failed dial, and its process may be killed later. So each refusal
// goes into a file at once, and the process that began that file fails if the file has a line.
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const os = require('node:os');
const { basename, join } = require('node:path');
const { keepToLoopback, passOnToChildren } = require('./loopback-rules.cjs');

const PRELOAD = `--require ${JSON.stringify(__filename)}`;
const NAMESPACES = '/run/netns';
const ADVICE =
  'Use 127.0.0.1, a simulated network, or a namespace of test/support/network-namespace.ts.';

let file = process.env.CHARTMESH_REFUSALS;

/**
 * From now on, this process fails if the guard refuses anything to it or to a child that it starts
 * later.
 */
function collectRefusals() {
  const own = join(os.tmpdir(), `chartmesh-refusals-${process.pid}-${performance.timeOrigin}`);
  if (file === own) return;
  file = own;
  process.env.CHARTMESH_REFUSALS = own;
  process.on('exit', () => {
    const problem = takeRefusals();
    if (problem === null) return;
    fs.writeSync(2, `${problem}\n`);
    process.exitCode ||= 1;
  });
}

/** A text about all refusals since the last call, or null. */
function takeRefusals() {
  if (!fs.existsSync(file)) return null;
  // A child that writes meanwhile begins a new file.
  fs.renameSync(file, `${file}.taken`);
  const lines = new Set(fs.readFileSync(`${file}.taken`, 'utf8').trimEnd().split('\n'));
  fs.rmSync(`${file}.taken`);
  return ['Only loopback is allowed. The guard has refused:', ...lines, ADVICE].join('\n');
}

function tell(what) {
  const line = `  ${what}, by ${process.argv[1] ?? 'node'} (process ${process.pid})\n`;
  fs.appendFileSync(file, line);
  fs.writeSync(2, `The loopback guard has refused:${line}`);
}

function withGuard(env) {
  const options = env.NODE_OPTIONS ?? '';
  return {
    CHARTMESH_REFUSALS: file,
    ...env,
    NODE_OPTIONS: options.includes(PRELOAD) ? options : `${options} ${PRELOAD}`.trim(),
  };
}

/** The namespaces of test/support/network-namespace.ts are connected only with each other. */
function isInOwnNamespace() {
  const identity = (path) => {
    const stats = fs.statSync(path, { throwIfNoEntry: false });
    return stats && `${stats.dev} ${stats.ino}`;
  };
  const here = identity('/proc/self/ns/net');
  if (here === undefined || process.getuid() !== 0 || !fs.existsSync(NAMESPACES)) return false;
  return fs
    .readdirSync(NAMESPACES)
    .some((name) => name.startsWith('chartmesh-') && identity(join(NAMESPACES, name)) === here);
}

/** A package manager needs its registry. The scripts that it runs are guarded again. */
function isPackageManager() {
  return /^(?:npm|npx|pnpm|yarn)(?:-cli)?(?:\.[cm]?js)?$/.test(basename(process.argv[1] ?? ''));
}

if (file === undefined) collectRefusals();
process.env.NODE_OPTIONS = withGuard(process.env).NODE_OPTIONS;
passOnToChildren(require('node:child_process'), withGuard);
if (!isInOwnNamespace() && !isPackageManager()) {
  const [net, dns, dgram] = [require('node:net'), require('node:dns'), require('node:dgram')];
  keepToLoopback({ net, dns, dgram, os }, tell);
}
syncBuiltinESMExports();

module.exports = { collectRefusals, takeRefusals };
