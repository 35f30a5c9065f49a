/** Runs the short form of a campaign by its npm command, and reads its report. */
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { COMMANDS } from '../../campaigns/support/commands.mjs';
import { Program } from './program.ts';

const FOLDER = fileURLToPath(new URL('../../campaigns/', import.meta.url));
const EXIT_TIMEOUT_MS = 60_000;

/**
 * Other programs on the machine only add to the processor share of a node. So the lowest of
 * several measurements counts. All other goals use the first measurement.
 */
const LOOKS = 3;
const SHARE = /: of one core$/;

/** Expects a campaign to meet all its goals. The short form has the same goals as the long form. */
export async function expectGoals(path: string, args: readonly string[] = []): Promise<void> {
  for (let look = 1; ; look += 1) {
    const { missed, code, log } = await run(path, args);
    const isShareAlone = missed.length > 0 && missed.every(({ what }) => SHARE.test(what));
    if (isShareAlone && look < LOOKS) continue;
    expect(missed, log).toEqual([]);
    expect(code, log).toBe(0);
    return;
  }
}

async function run(path: string, args: readonly string[]) {
  const program = new Program([...flagsOf(path), `${FOLDER}${path}`, ...args]);
  try {
    const code = await program.exit(EXIT_TIMEOUT_MS);
    const [, report] = /^(\{"name":.*\})$/m.exec(program.stdout) ?? [];
    const { rows, command }: { rows?: unknown; command?: unknown } = JSON.parse(report ?? '{}');
    // The report must name the command to repeat the run.
    expect(command).toMatch(/^npm run [a-z\d:]+/);
    expect(command).toContain(args.join(' '));
    expect(Array.isArray(rows) && rows.length > 0, program.log).toBe(true);
    const missed = (Array.isArray(rows) ? rows : [])
      .filter((row) => Object(row).ok !== true)
      .map((row) => ({ ...Object(row), what: String(Object(row).what) }));
    return { missed, code, log: program.log };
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
