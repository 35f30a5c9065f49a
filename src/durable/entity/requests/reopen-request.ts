/**
 * The request that `reopen` sends to the entity's node. It is sent twice: first to get the plan (a
 * preview of the changes), and then to apply that plan.
 */
import { fieldsOf, isPlain } from '../../../fields.ts';

export interface Reopening {
  readonly from: string;
  readonly to: readonly string[];
  readonly changes: Readonly<Record<string, unknown>>;
  readonly once: string;
  /**
   * The hash of the plan that the caller has accepted. Null requests a plan, and changes nothing.
   */
  readonly stamp: string | null;
}

export const isName = (value: unknown): value is string =>
  typeof value === 'string' && value !== '';

/** Null for a malformed request. */
export function readReopening(sent: unknown): Reopening | null {
  const { from, to, changes, once, stamp } = fieldsOf(sent);
  if (!isName(from) || !isName(once) || !isPlain(changes)) return null;
  if (!Array.isArray(to) || to.length === 0 || !to.every(isName)) return null;
  return { from, to, changes, once, stamp: isName(stamp) ? stamp : null };
}
