/** `--failed` in the commands, and the same jobs in the console. */
import { expect, test } from 'vitest';
import { callProgram } from '../../support/call-program.ts';

test.for(['--halted', '--status=done', '--state=done', '--restart', '--event=cancel'])(
  '--failed with %s is a usage error',
  async (flag) => {
    const stderr = expect.stringContaining('--failed cannot be combined');
    const args = ['retry', 'faxes', '--failed', flag, '--seed', '127.0.0.1:1'];
    expect(await callProgram(args)).toMatchObject({ code: 2, stderr });
  },
);
