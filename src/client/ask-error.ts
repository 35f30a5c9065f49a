import type { Failure, Issue, Reason } from './protocol.ts';

/**
 * An event or a `create` call failed. It does not extend `ClusterError`, so that browser bundles
 * need not include that class.
 *
 * The client itself retries after `unavailable`, after a `too_many_requests` response from the
 * server, and after network failures. If an earlier attempt of the call got no response,
 * `delivered` is `'maybe'`, whatever the reason is. `delivered: 'no'` applies only to this call: an
 * earlier call with the same `once` may have run.
 */
export class AskError extends Error {
  override readonly name = 'AskError';
  readonly code = 'WEB_ASK_FAILED';
  declare readonly reason: Reason;
  /** Whether the entity received the event. After `maybe`, retry only with the same `once`. */
  declare readonly delivered: Failure['delivered'];
  /** With reason `invalid`: the issues that the event's schema found. */
  declare readonly issues?: readonly Issue[];
  /** With reason `failed`: the id under which the server logged the error. */
  declare readonly id?: string;

  constructor(failure: Failure, options?: { readonly cause?: unknown }) {
    super(`The request failed: ${failure.reason} (delivered: ${failure.delivered})`, options);
    Object.assign(this, failure);
  }
}
