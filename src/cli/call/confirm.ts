/** Asks the user for confirmation before a change that cannot be undone. */
import { ClusterError } from '../../errors.ts';
import { UsageError } from '../terminal/failures.ts';
import { printable } from '../terminal/printer.ts';
import { readLine } from '../terminal/typed-text.ts';
import type { BaseCall } from './call.ts';

class DeclinedError extends ClusterError {
  readonly code = 'DECLINED';
  readonly hint = 'Answer y to continue.';
}

export class RecreatedError extends ClusterError {
  readonly code = 'DECLINED';
  readonly hint = 'Inspect it with `chartmesh show`, and run the command again to erase it.';

  constructor(target: string) {
    super(`nothing was done, since ${target} has been created meanwhile`);
  }
}

/**
 * Prints what is about to happen, and asks for confirmation. `--yes` skips only the question.
 * @throws UsageError, DeclinedError
 */
export async function confirm(call: BaseCall, lines: readonly string[]): Promise<void> {
  const { flags, around } = call;
  // With `--json`, standard error contains only JSON, unless a person has to read the plan to
  // confirm it.
  if (!(flags.json && flags.yes)) {
    around.stderr.write(lines.map((line) => `${printable(line)}\n`).join(''));
  }
  if (flags.yes) return;
  const { stdin } = around;
  if (!stdin?.isTTY) {
    throw new UsageError(
      'nothing was done, since there is no terminal to ask for confirmation',
      'Add --yes.',
    );
  }
  around.stderr.write('Go on? [y/N] ');
  if (!/^y(es)?$/i.test(await readLine(stdin))) throw new DeclinedError('nothing was done');
}
