#!/usr/bin/env node
import { run } from './run.ts';
/** The program `chartmesh`, for a terminal and for scripts. */
import type { Output } from './terminal/printer.ts';

/**
 * A reader that has seen enough, such as `head`, closes the pipe. The command then ends with its
 * own code: one that only prints ends early, and one that acts goes on to its end.
 */
function outputOf(stream: NodeJS.WriteStream): Output {
  const unread = new AbortController();
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') process.exit(1);
    unread.abort();
  });
  return {
    write: (text) => unread.signal.aborted || stream.write(text),
    unread: unread.signal,
    isTTY: stream.isTTY,
    get columns() {
      return stream.columns;
    },
  };
}

const args = process.argv.slice(2);
process.exitCode = await run(args, {
  env: process.env,
  stdout: outputOf(process.stdout),
  stderr: outputOf(process.stderr),
  get stdin() {
    return process.stdin;
  },
});
// These import a module of the user, whose pools and timers would keep the process alive.
if (args.includes('check') || args.includes('migrate')) {
  process.stdout.write('', () => process.stderr.write('', () => process.exit()));
}
