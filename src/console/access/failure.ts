/** The status and the explanation of a request that has failed. */
import * as v from 'valibot';
import type { Reason } from '../../client/protocol.ts';
import { RepairError } from '../../durable/repair-error.ts';
import { EntityError, InvalidEntityOptionError } from '../../errors/durable.ts';
import { explainedText } from '../../errors/short-text.ts';
import { unquotedText } from '../../redaction/quoted-secrets.ts';
import { Refusal } from '../../web/refusal.ts';
import type { Failure } from '../protocol/views.ts';

const REFUSALS: Readonly<Partial<Record<Reason, string>>> = {
  bad_request: 'the request is malformed',
  unauthenticated: 'sign in to use the console',
  failed: 'the console cannot identify you: the log of the server says why',
  cross_origin: 'requests from another site are refused',
  missing: 'there is no such page',
  timeout: 'the request did not arrive in time',
  too_large: 'the request is too large',
  too_many_requests: 'too many requests: wait a moment',
};

/** The hints of errors address programmers. These replace them for the users of the console. */
const HINTS: Readonly<Record<string, string>> = {
  not_allowed:
    'The console is connected as a guest, which may not manage entities: start the nodes with guestsMayManage.',
  timeout: 'The action may have been carried out: check the entity before you repeat the action.',
  unconfirmed: 'Check the entity before you repeat the repair.',
};

/** `hide` redacts the text of an error. */
export function failureOf(
  error: unknown,
  hide: (text: string) => string,
): Failure & { readonly status: number } {
  if (error instanceof Refusal) {
    const isExplained = error.message !== error.failure.reason;
    const message = isExplained ? error.message : (REFUSALS[error.failure.reason] ?? error.message);
    return { status: error.status, error: { message } };
  }
  if (error instanceof v.ValiError) {
    // The message of an issue quotes the value, which may be a secret.
    const field = v.getDotPath(error.issues[0]) ?? 'body';
    return { status: 400, error: { message: `the request has an invalid ${field}` } };
  }
  const message = explainedText(error, '', (text) => hide(unquotedText(text, error)));
  if (error instanceof InvalidEntityOptionError) return { status: 400, error: { message } };
  if (!(error instanceof EntityError || error instanceof RepairError)) {
    return { status: 503, error: { message } };
  }
  return { status: 409, error: { message, hint: HINTS[error.reason] } };
}
