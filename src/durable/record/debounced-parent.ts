/**
 * Recognises the jobs of debounced keys. It relies on the name of the parent's kind, because the
 * job's node may not serve that kind.
 */
import type { EntityRecord } from './entity-record.ts';

export const DEBOUNCED_SUFFIX = '.debounced';

/** Why this finished job must not run again; null unless its parent is a debounced key. */
export function newerInputRefusal({ parent }: EntityRecord): string | null {
  if (!parent?.kind.endsWith(DEBOUNCED_SUFFIX)) return null;
  return `a newer input may have run, and this job would overwrite its result; use \`retry --failed\`, or post \`run\` again to its key in ${parent.kind}`;
}
