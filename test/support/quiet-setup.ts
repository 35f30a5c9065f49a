/**
 * Keeps the default log of nodes out of the output of the tests.
 * Tests of that log replace the port `print`, or read the stderr of a child process.
 */
const { stderr } = process;
const { write } = stderr;

function writeOthers(...args: readonly unknown[]): boolean {
  const [chunk] = args;
  if (typeof chunk === 'string' && chunk.startsWith('chartmesh [')) return true;
  return Reflect.apply(write, stderr, args);
}

// A process runs several test files.
if (write.name !== writeOthers.name) stderr.write = writeOthers;

export {};
