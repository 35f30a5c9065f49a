/**
 * Records where a room's machine has thrown an error: the event and the stack frame. This is meant
 * for operators, and must not be sent to browsers.
 */
import { preview } from '../errors.ts';
import { applicationFrameOf } from './application-frame.ts';
import { shortened } from './short-text.ts';

/**
 * The throw site of each error. It is not stored as a field of the error, because applications pass
 * errors on to their users.
 */
const sites = new WeakMap<object, string>();

/** Names the event and the first stack frame of the application, as in `on "deal", at a.js:3:9`. */
export function describeSite(eventType: string, error: unknown): string {
  const frame = applicationFrameOf(error);
  return `on ${preview(eventType)}${frame === null ? '' : `, at ${shortened(frame)}`}`;
}

export function withSite<TError extends object>(error: TError, site: string | undefined): TError {
  if (site !== undefined) sites.set(error, site);
  return error;
}

/**
 * Returns where the exception that failed a call was thrown. Undefined for entities.
 */
export function siteOf(error: unknown): string | undefined {
  return typeof error === 'object' && error !== null ? sites.get(error) : undefined;
}
