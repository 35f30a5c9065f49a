import { run } from '../../src/cli/run.ts';
import type { Input } from '../../src/cli/terminal/typed-text.ts';

export interface Called {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Calls the program `chartmesh` within this process. */
export async function callProgram(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  stdin?: Input,
): Promise<Called> {
  const printed = { stdout: '', stderr: '' };
  const output = (name: keyof typeof printed) => ({
    write: (text: string) => {
      printed[name] += text;
    },
  });
  const code = await run(args, { env, stdin, stdout: output('stdout'), stderr: output('stderr') });
  return { code, ...printed };
}
