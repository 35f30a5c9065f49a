/** Detects a new `forgetAfterMs` that is so short that it was probably meant in another unit. */
import type { EntityKind } from '../entity/kind/kind.ts';
import type { Placed } from '../executor/migration/incompatibilities.ts';
import type { Envelope } from '../record/envelope.ts';
import { hasDeadlineWithin } from '../retention/oldest-finished.ts';
import { schedulesIn } from '../retention/remembered.ts';
import { fullyInForce } from '../retention/schedule.ts';

const PLAUSIBLE_MS = 60_000;

/**
 * Returns a function that gives the warnings for one entity, or null if the retention is plausible.
 * `readRow` reads the body of the kind's retention row.
 */
export async function shortRetentionOf(
  { forgetAfterMs, keepAwake }: EntityKind,
  readRow: () => Promise<string | null>,
): Promise<((key: string, envelope: Envelope) => readonly Placed[]) | null> {
  if (forgetAfterMs === null || forgetAfterMs >= PLAUSIBLE_MS) return null;
  const remembered = schedulesIn(await readRow())?.entities;
  const formerMs = remembered && (remembered.shortening?.agreedMs ?? fullyInForce(remembered));
  if ((formerMs ?? Infinity) <= forgetAfterMs) return null;
  const problem = `will be deleted, because forgetAfterMs is shortened to ${forgetAfterMs} ms`;
  const warning: Placed = {
    reason: 'short_retention',
    name: 'forgetAfterMs',
    ofOne: `it ${problem}`,
    ofMany: problem,
    remedy:
      'forgetAfterMs is in milliseconds, and a day has 86_400_000. If the value is intended, ' +
      'check this deploy without --strict.',
    inside: [],
    state: null,
  };
  return (key, envelope) => {
    // If the store has not recorded the kind's former retention, only the entity's stored deadline
    // shows whether the value has changed.
    const isUnchanged = !remembered && hasDeadlineWithin(envelope, forgetAfterMs);
    return envelope.isOver && !keepAwake.has(key) && !isUnchanged ? [warning] : [];
  };
}
