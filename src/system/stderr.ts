/**
 * Lines are dropped while stderr has buffered more than this. It holds thousands of lines, so lines
 * are lost only if the reader has stopped reading.
 */
const MAX_BUFFERED_BYTES = 1_048_576;

/** Writes one line to stderr. The line is lost if stderr is closed or full, and nothing throws. */
export function printToStderr(line: string): void {
  const { stderr } = process;
  if (stderr.writableLength > MAX_BUFFERED_BYTES) return;
  try {
    stderr.write(`${line}\n`, (error) => {
      // The stream emits the error after this callback, and without a listener the process ends.
      if (error && !stderr.listeners('error').includes(ignore)) stderr.once('error', ignore);
    });
  } catch {
    // There is no other place to report a broken stderr.
  }
}

function ignore(): void {}
