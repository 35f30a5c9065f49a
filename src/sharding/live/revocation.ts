/**
 * Revokes the idempotency key of an event that a page has given up on. The room or the entity
 * stores a receipt under that key, as if another event had used it. If the abandoned request still
 * arrives, it fails as `once_conflict`, and so cannot overwrite the page's later events.
 */
import { fieldsOf } from '../../fields.ts';
import type { Expectation } from './expectation.ts';

/** It is sent with `expect: false`, so no machine gets it, even on a node that does not know it. */
export const REVOCATION = { type: 'chartmesh.revoke' } as const;

export function isRevocation(event: unknown, expect: Expectation | undefined): boolean {
  return expect === false && fieldsOf(event).type === REVOCATION.type;
}
