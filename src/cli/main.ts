#!/usr/bin/env node
import { run } from './run.ts';
/** The program `chartmesh`, for a terminal and for scripts. */
import type { Output } from './terminal/printer.ts';

/**
 * Wraps a stream whose consumer, such as `head`, may close the pipe early. The command then keeps
 * its normal exit code. A command that only prints stops early, while a command that changes
 * something runs to completion.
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
  onInterrupt(listener) {
    process.once('SIGINT', listener);
    return () => process.off('SIGINT', listener);
  },
});
// These commands import a module of the user, whose connection pools and timers would keep the
// process alive.
if (args.includes('check') || args.includes('migrate')) {
  process.stdout.write('', () => process.stderr.write('', () => process.exit()));
}
