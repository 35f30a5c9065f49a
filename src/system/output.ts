/**
 * The ways out of the process for logs: the application's loggers, process warnings and stderr.
 * A text that describes an error gets that description from `redaction/error-redactor.ts`.
 */
import { fieldsOf } from '../fields.ts';
import type { Logger } from '../ports.ts';
import { ErrorRedactor } from '../redaction/error-redactor.ts';
import { hideEverywhere } from '../redaction/redacted-text.ts';
import { secretVariables } from './secret-variables.ts';

// Every process that can log loads this module.
hideEverywhere(secretVariables);

/**
 * Lines are dropped while stderr has buffered more than this. It holds thousands of lines, so lines
 * are lost only if the reader has stopped reading.
 */
const MAX_BUFFERED_BYTES = 1_048_576;

/** Calls the logger with a redacted copy of `fields.error`, and returns what the logger returns. */
export function writeLog<TLevel extends keyof Logger>(
  logger: Pick<Logger, TLevel>,
  level: TLevel,
  fields: object,
  text: string,
  redactor?: ErrorRedactor,
): unknown {
  const { error } = fieldsOf(fields);
  if (error === undefined) return logger[level](fields, text);
  const copy = (redactor ?? new ErrorRedactor(error)).copy(error);
  return logger[level]({ ...fields, error: copy }, text);
}

export function warnProcess(message: string, code: string): void {
  process.emitWarning(message, { code });
}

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
