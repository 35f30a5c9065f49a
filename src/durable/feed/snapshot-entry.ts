/** Builds the feed entry `chartmesh.snapshot` from a stored record, without running its machine. */
import type { EntityHost } from '../entity/host/entity-host.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import { withActors } from '../executor/logic/placeholders.ts';
import { halts, unreadable } from '../executor/migration/incompatibilities.ts';
import { reconcileToRead } from '../executor/migration/reconcile.ts';
import { openFacts } from '../executor/transition-facts.ts';
import { stateOf } from '../executor/transition-log.ts';
import { writeContext, writeEntry } from '../record/transition-entry.ts';

const SNAPSHOT_EVENT = 'chartmesh.snapshot';

/**
 * Encodes the snapshot entry for one stored entity. The entry is not a transition, so it repeats
 * the `seq` of the entity's last transition. A record of an older version is migrated in memory,
 * because the handler expects the context of the current machine.
 *
 * @throws UnreadableRecordError, or what a migration throws
 */
export function snapshotEntry(
  body: Uint8Array,
  { kind, envelopes, form }: { readonly kind: EntityKind } & Pick<EntityHost, 'envelopes' | 'form'>,
): Uint8Array {
  const { record, version, since, lastTransition } = envelopes.read(body);
  const stored = form.read(record);
  const migrated = reconcileToRead(stored, version, kind);
  const incompatibilities = migrated?.incompatibilities.filter(halts) ?? [];
  if (incompatibilities.length > 0) throw unreadable(null, incompatibilities);
  const { root } = migrated?.record ?? stored;
  const state = stateOf(root);
  return writeEntry({
    seq: lastTransition?.seq ?? 0,
    at: Math.max(lastTransition?.at ?? 0, Math.floor(since)),
    by: null,
    version: kind.version,
    from: state,
    to: state,
    facts: openFacts({ type: SNAPSHOT_EVENT }, []).bytes,
    context: writeContext(withActors(root.context, ({ id }) => ({ id }))),
  });
}
