/** Runs the short form of a campaign by its npm command, and reads its report. */
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { COMMANDS } from '../../harness/commands.mjs';
import { isFigure } from '../../harness/verdict.mjs';
import { Program } from './program.ts';
import { writeFigure } from './timing.ts';

const FOLDER = fileURLToPath(new URL('../../campaigns/', import.meta.url));
const EXIT_TIMEOUT_MS = 60_000;

interface Row {
  readonly what: string;
  readonly goal: string;
  readonly ok: boolean;
}

/** A goal for a duration or for CPU usage, which a busy machine may miss. */
function isAboutSpeed({ what, goal }: Row): boolean {
  return /\d (?:m?s|times as long)\b/.test(goal) || /\bof (?:one core|all cores)\b/.test(what);
}

/**
 * Runs a campaign, and expects it to meet its goals. Goals for speed are not asserted, but recorded
 * for the campaign `timing`, unless `--busy` has chosen limits that hold on a busy machine.
 */
export async function expectGoals(
  path: string,
  args: readonly string[] = [],
  timeoutMs = EXIT_TIMEOUT_MS,
): Promise<void> {
  const { rows, code, log } = await run(path, args, timeoutMs);
  const speeds = args.includes('--busy') ? [] : rows.filter(isAboutSpeed);
  for (const row of speeds) writeFigure({ ...row, what: `${path}: ${row.what}` });
  const missed = rows.filter(({ ok }) => ok !== true);
  expect(
    missed.filter((row) => !speeds.includes(row)),
    log,
  ).toEqual([]);
  expect(code, log).toBe(missed.every(isFigure) ? 0 : 1);
}

async function run(path: string, args: readonly string[], timeoutMs: number) {
  const program = new Program([...flagsOf(path), `${FOLDER}${path}`, ...args]);
  try {
    const code = await program.exit(timeoutMs);
    const [, report] = /^(\{"name":.*\})$/m.exec(program.stdout) ?? [];
    const { rows = [], command }: { rows?: readonly Row[]; command?: string } = JSON.parse(
      report ?? '{}',
    );
    // The report must name the command to repeat the run.
    expect(command, program.log).toMatch(/^npm run [a-z\d:]+/);
    expect(command).toContain(args.join(' '));
    expect(rows.length, program.log).toBeGreaterThan(0);
    return { rows, code, log: program.log };
  } finally {
    program.dispose();
  }
}

/** The flags for Node.js in the npm command. */
function flagsOf(path: string): readonly string[] {
  const lines = Object.values<string>(COMMANDS.campaign ?? {});
  const line = lines.find((each) => each.includes(`campaigns/${path}`)) ?? '';
  return /^(.*)campaigns/.exec(line)?.[1]?.match(/\S+/g) ?? [];
}
