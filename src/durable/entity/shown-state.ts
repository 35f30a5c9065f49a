import { fitRecord } from '../executor/fit.ts';
import { halts, unreadable } from '../executor/misfits.ts';
import type { Tag } from '../store/entity-store.ts';
import type { EntityHost } from './entity-host.ts';
import type { EntityKind } from './kind.ts';
import type { Row } from './stored-entity.ts';

/** The stored state of an entity, as `snapshot()` and watchers get it. */
export interface ShownState {
  readonly type: 'state';
  /** Of the row; null when the store has none. */
  readonly tag: Tag | null;
  /** Undefined for an entity that does not exist. */
  readonly state: unknown;
  /** Tells the entity from an earlier one with its key. Null without an entity. */
  readonly life: string | null;
  /** Of the record, for the error of a reader that it is too large for. */
  readonly bytes: number;
}

/** @throws UnreadableRecordError for bytes that this release cannot read */
export function shownState(
  { tag, row }: { readonly tag: Tag | null; readonly row: Row | null },
  kind: EntityKind,
  { envelopes, form }: Pick<EntityHost, 'envelopes' | 'form'>,
): ShownState {
  if (!row?.body) return { type: 'state', tag, state: undefined, life: null, bytes: 0 };
  const { record, version } = envelopes.read(row.body);
  const stored = form.read(record);
  // A record keeps its version until the next write, and callers know the present one.
  const fitted = version === kind.version ? null : fitRecord(stored, version, kind);
  const { root } = fitted?.record ?? stored;
  // Monitors outlast a misfit, and people see what has to be migrated.
  const misfits = fitted?.misfits.filter(halts) ?? [];
  const halted =
    row.columns.halted ?? (misfits.length > 0 ? unreadable(null, misfits).message : null);
  const state = halted === null ? form.state(root) : { ...form.state(root), halted };
  return { type: 'state', tag, state, life: stored.life, bytes: record.length };
}
