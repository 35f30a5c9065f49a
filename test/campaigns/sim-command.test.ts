/** What the campaign prints about a failing seed is enough to reproduce the failure. */
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { Program } from '../support/program.ts';

const SIM = fileURLToPath(new URL('../../campaigns/simulation/run.mjs', import.meta.url));
const MISTAKE = 'handshake: the acceptor uses a session before the dialler has confirmed it';

async function run(...args: readonly string[]) {
  const program = new Program([SIM, ...args]);
  onTestFinished(() => program.dispose());
  return { code: await program.exit(60_000), stdout: program.stdout };
}

test('a failing seed is reported with its commit and steps, and replays to the same trace', async () => {
  const { code, stdout } = await run('--seeds', '1..1', '--mistake', MISTAKE);
  const [, rule, hash] =
    /^FAILED seed 1 of commit [0-9a-f]{7,}\+?: (\w+) broken at .*^ {2}trace (\w{64})$/ms.exec(
      stdout,
    ) ?? [];
  expect([code, rule]).toEqual([1, 'I1']);
  const [, steps] = /^ {2}what it takes \((\d+) steps\):$/m.exec(stdout) ?? [];
  expect(Number(steps)).toBeLessThan(8);
  expect(stdout).toContain(`  replay: npm run sim -- --seed 1 --mistake '${MISTAKE}'\n`);

  const replayed = await run('--seed', '1', '--mistake', MISTAKE);
  expect(replayed.code).toBe(1);
  expect(replayed.stdout).toContain(`${rule} broken at `);
  expect(replayed.stdout).toContain(`trace ${hash}\nagain ${hash}\n`);
}, 120_000);
