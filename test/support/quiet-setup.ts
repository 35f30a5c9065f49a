/**
 * Holds back the log of nodes and the process warnings of chartmesh, and prints them only if the
 * test fails. Tests provoke both on purpose, and in a passing run they would look like failures.
 * Everything else on stderr passes, such as a warning of Node.js about a leak or a deprecation.
 *
 * Tests of that log replace the port `print`, or read the stderr of a child process.
 */
import { beforeEach } from 'vitest';

/** The start of an entry of the default log, or of a warning as Node.js prints it. */
const OWN_OUTPUT = /^(?:chartmesh \[|\(node:\d+\) \[CHARTMESH_)/;
const MAX_HELD = 200;

const { stderr } = process;

/** A process runs several test files, and loads this module again for each of them. */
const SHARED = Symbol.for('chartmesh.heldOutput');
const held: { entries: string[]; omitted: number } = Reflect.get(stderr, SHARED) ?? startHolding();

function startHolding() {
  const output = { entries: [] as string[], omitted: 0 };
  const { write } = stderr;
  stderr.write = (...args: readonly unknown[]): boolean => {
    const [chunk] = args;
    if (typeof chunk !== 'string' || !OWN_OUTPUT.test(chunk)) {
      return Reflect.apply(write, stderr, args);
    }
    if (output.entries.length < MAX_HELD) output.entries.push(chunk);
    else output.omitted += 1;
    return true;
  };
  Reflect.set(stderr, SHARED, output);
  return output;
}

beforeEach(({ onTestFailed }) => {
  held.entries = [];
  held.omitted = 0;
  onTestFailed(() => {
    const rest = held.omitted > 0 ? `${held.omitted} later entries are omitted.` : '';
    if (held.entries.length > 0) console.error(held.entries.join('') + rest);
  });
});
