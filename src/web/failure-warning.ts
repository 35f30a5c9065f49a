/** Reports a server's error if the application has passed no `onError`. */
import { inspect } from 'node:util';
import { shortened } from '../errors/short-text.ts';
import { ClusterError } from '../errors.ts';
import { ErrorRedactor } from '../redaction/error-redactor.ts';
import { singleLine } from '../support/single-line.ts';
import { warnProcess } from '../system/output.ts';

/** Warns on a single line, since the error may quote a key or an event from the caller. */
export function warnOfFailure(what: string, error: unknown): void {
  const text = singleLine(
    JSON.stringify(shortened(describe(new ErrorRedactor(error).copy(error)))),
  );
  warnProcess(`${what}: ${text}`, 'CHARTMESH_WEB_FAILED');
}

/**
 * Formats an error for the log. The stack of a `ClusterError` is left out, because it shows no
 * application code, and would push the cause out of the shortened message.
 */
function describe(error: unknown): string {
  if (!ClusterError.is(error)) return inspect(error);
  // The message of a failed call already ends with its hint.
  const hint = `${error.message}.`.endsWith(error.hint) ? '' : ` ${error.hint}`;
  const summary = `${error.code}: ${error.message}.${hint}`;
  if (error.cause === undefined) return summary;
  return `${summary} Cause: ${inspect(error.cause)}`;
}
