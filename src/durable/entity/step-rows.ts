/**
 * Numbers the transitions of a write, and builds their rows for the history and the feeds. The last
 * number is part of the record, so the record's compare-and-swap also rules out gaps and
 * duplicates.
 */
import { type IsSecret, isSecretName } from '../../inventory/redaction.ts';
import type { StepReaders, Steps } from '../executor/step-log.ts';
import type { LastStep } from '../record/envelope.ts';
import type { Outgoing } from '../record/message.ts';
import { feedKindOf, writeEntry } from '../record/step-entry.ts';
import type { HistoryRow } from '../store/entity-store.ts';
import type { EntityPlace } from './entity-host.ts';
import type { EntityKind } from './kind.ts';

const NO_FEEDS: readonly string[] = [];

/**
 * The feeds that an entity writes to: those that the kind declares, and those in `begun`, which is
 * the entity's column `feeds`. So a feed that has started for an entity continues on a node that
 * does not declare it yet. It ends when its name is removed from the column. That removal changes
 * the row's compare-and-swap tag, so the owner notices it.
 */
export function feedsOf(kind: EntityKind, begun: string | undefined): readonly string[] {
  if (begun === undefined) return kind.feeds;
  return [...new Set([...(begun === '' ? NO_FEEDS : begun.split('/')), ...kind.feeds])];
}

export function readersOf(
  kind: EntityKind,
  begun: string | undefined,
  isSecret: IsSecret = isSecretName,
): StepReaders {
  return {
    isSecret: kind.keepHistoryMs === null ? null : isSecret,
    feeds: feedsOf(kind, begun).length,
  };
}

export interface StepRows {
  readonly last: LastStep;
  readonly history: readonly HistoryRow[];
  readonly fed: readonly Outgoing[];
}

/**
 * Numbers a write's transitions, starting after `before`, and builds their history and feed rows.
 * The state names in the transitions belong to the machine version `version`.
 */
export function rowsOfSteps(
  { kind, key }: Pick<EntityPlace, 'kind' | 'key'>,
  { list, context }: Steps,
  before: LastStep | undefined,
  feeds: readonly string[],
  version = kind.version,
): StepRows {
  let { seq, at } = before ?? { seq: 0, at: 0 };
  const history: HistoryRow[] = [];
  const fed: Outgoing[] = [];
  for (const { hidden, open, by, from, to, at: wallTime } of list) {
    seq += 1;
    // Times must not decrease, or retention could delete an entry from the middle of the history.
    at = Math.max(at, Math.floor(wallTime));
    const step = { seq, at, by, version, from, to };
    if (hidden)
      history.push({ seq, at, body: writeEntry({ ...step, facts: hidden, context: null }) });
    if (open === null || feeds.length === 0) continue;
    const body = writeEntry({ ...step, facts: open, context });
    for (const feed of feeds)
      fed.push({ kind: feedKindOf(kind.name, feed), key, once: null, body });
  }
  return { last: { seq, at }, history, fed };
}
