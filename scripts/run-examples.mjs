// Runs each single-file example to its end. `npm run examples -- text` runs those with this text in
// their folder or name. An example takes no arguments, starts everything needed, and ends by itself
// with exit code 0.
import '../harness/loopback-guard.cjs';
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { run } from '../harness/child-process.mjs';

const LIMIT_MS = 60_000;
const PARTS = ['cluster', 'actors', 'keyed-requests', 'entities'];

/** The examples that are skipped because they need a user, each with the reason. */
const LEFT_OUT = new Map([]);

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const wanted = process.argv[2] ?? '';
const names = PARTS.flatMap((part) =>
  readdirSync(`examples/${part}`).map((name) => `${part}/${name}`),
).filter((name) => name.endsWith('.ts') && name.includes(wanted));

for (const name of names) {
  const reason = LEFT_OUT.get(name);
  if (reason !== undefined) {
    console.log(`examples/${name}: left out, ${reason}`);
    continue;
  }
  const startedMs = performance.now();
  // Runs Node.js instead of the tsx command, because tsx starts a child process and would leave a
  // hanging example behind.
  const { status, signal, stdout, stderr } = await run(
    process.execPath,
    ['--import', 'tsx', `examples/${name}`],
    { stdio: ['ignore', 'pipe', 'pipe'], timeout: LIMIT_MS, killSignal: 'SIGKILL' },
  );
  const tookSeconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
  if (status === 0) {
    console.log(`examples/${name}: ok in ${tookSeconds} s`);
    continue;
  }
  const how = signal === null ? `exit code ${status}` : `still running after ${tookSeconds} s`;
  console.log(`examples/${name}: FAILED, ${how}\n${stdout}${stderr}`);
  process.exitCode = 1;
}
if (names.length === 0) {
  console.log(`no example${wanted ? ` is named like "${wanted}"` : ''} in examples/`);
  process.exitCode = wanted ? 1 : 0;
}
