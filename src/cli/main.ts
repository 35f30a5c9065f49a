#!/usr/bin/env node
/** The program `chartmesh`, for a terminal and for scripts. */
import { run } from './run.ts';

// A reader that has seen enough, such as `head`, closes the pipe.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  process.exit(error.code === 'EPIPE' ? 0 : 1);
});
const args = process.argv.slice(2);
process.exitCode = await run(args, process);
// These import a module of the user, whose pools and timers would keep the process alive.
if (args.includes('check') || args.includes('migrate')) {
  process.stdout.write('', () => process.stderr.write('', () => process.exit()));
}
