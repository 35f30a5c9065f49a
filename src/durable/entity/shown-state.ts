import { afterIn, isAfter } from '../../xstate/ids.ts';
import { fitRecord } from '../executor/fit.ts';
import { isMachine } from '../executor/logic/prepare-machine.ts';
import { halts, unreadable } from '../executor/misfits.ts';
import type { StoredDelay } from '../record/entity-record.ts';
import type { Tag } from '../store/entity-store.ts';
import type { EntityHost } from './entity-host.ts';
import type { EntityKind } from './kind.ts';
import { failed, type Outcome } from './outcome.ts';
import type { Row } from './stored-entity.ts';

/** Each state that a reader gets has the delays, and an entity may have many thousands. */
const MAX_SHOWN_EVENTS = 32;

/** An `after` of the entity's own machine by its name, or a delayed event by its id. */
export interface ShownDelay {
  readonly name: string;
  /** Milliseconds since 1970. */
  readonly due: number;
}

/** The stored state of an entity, as `snapshot()` and watchers get it. */
export interface ShownState {
  readonly type: 'state';
  /** Of the row; null when the store has none. */
  readonly tag: Tag | null;
  /** Undefined for an entity that does not exist. */
  readonly state: unknown;
  /** Tells the entity from an earlier one with its key. Null without an entity. */
  readonly life: string | null;
  /** Grows within one life. 0 without an entity, and from a record or a node of format 1. */
  readonly revision: number;
  /** Of the machine that `state` is shown for. 0 without an entity, and from a node of format 1. */
  readonly version: number;
  readonly delays: readonly ShownDelay[];
  /** Of the record, for the error of a reader that it is too large for. */
  readonly bytes: number;
  /** The state's `halted` says that the record does not fit. The field does not travel. */
  readonly isUnreadable?: boolean;
}

export function noState(tag: Tag | null): ShownState {
  const none = { state: undefined, life: null, revision: 0, version: 0, delays: [], bytes: 0 };
  return { type: 'state', tag, ...none };
}

/** Fails as `unreadable` for bytes that this release cannot read. */
export function shownState(...given: Parameters<typeof readState>): ShownState | Outcome {
  try {
    return readState(...given);
  } catch (error) {
    return failed('unreadable', 'no', error);
  }
}

function readState(
  { tag, row }: { readonly tag: Tag | null; readonly row: Row | null },
  kind: EntityKind,
  { envelopes, form }: Pick<EntityHost, 'envelopes' | 'form'>,
): ShownState {
  if (!row?.body) return noState(tag);
  const { record, version } = envelopes.read(row.body);
  const stored = form.read(record);
  // A record keeps its version until the next write, and callers know the present one.
  const fitted = version === kind.version ? null : fitRecord(stored, version, kind);
  const { root, delays } = fitted?.record ?? stored;
  // Monitors outlast a misfit, and people see what has to be migrated.
  const misfits = fitted?.misfits.filter(halts) ?? [];
  const halted =
    row.columns.halted ?? (misfits.length > 0 ? unreadable(null, misfits).message : null);
  const revision = row.columns.revision ?? 0;
  return {
    type: 'state',
    tag,
    state: {
      ...form.state(root),
      ...(kind.policies.snapshotRevision === 'included' && { revision }),
      ...(halted !== null && { halted }),
    },
    life: stored.life,
    revision,
    version: misfits.length > 0 ? version : kind.version,
    delays: shownDelays(delays, kind),
    bytes: record.length,
    isUnreadable:
      row.columns.halted === null ? halted !== null : row.columns.status === 'unreadable',
  };
}

/** The first of each name. A record has its delays in the order of their ends. */
function shownDelays(delays: readonly StoredDelay[], kind: EntityKind): readonly ShownDelay[] {
  const { source } = kind.machine;
  if (delays.length === 0 || !isMachine(source)) return [];
  const known = Object.keys(source.implementations.delays);
  const shown = new Map<string, ShownDelay>();
  let events = 0;
  for (const { id, from, due } of delays) {
    if (id === undefined || from.length > 0) continue;
    const isEvent = !isAfter(id);
    const name = isEvent ? String(id) : afterIn(id, known).delay;
    if (shown.has(name) || (isEvent && events === MAX_SHOWN_EVENTS)) continue;
    if (isEvent) events += 1;
    shown.set(name, { name, due });
  }
  return [...shown.values()];
}
