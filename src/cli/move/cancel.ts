/** `move --cancel`. It needs only the source, since a lost target may be the reason to cancel. */
import { randomId } from '../../durable/store/entity-store.ts';
import { preview } from '../../errors.ts';
import type { Random } from '../../ports.ts';
import { Arrival } from './arrival.ts';
import { type Mark, swapMark } from './marks.ts';
import { MoveError } from './move-error.ts';
import type { Subject } from './parts.ts';
import { type End, isAbandoned, markIn, type Route } from './plan.ts';

export interface Cancelled {
  /** The label of the database to which the kind was being moved. */
  readonly to: string;
  /** That database still has the copied rows, which no node can serve. */
  readonly hasCopy: boolean;
}

/**
 * Gives the kind back to the source, and deletes its copy if `target` has one. Resolves to null if
 * no move is under way.
 *
 * @throws MoveError
 */
export async function cancel(
  source: End,
  target: Route['target'] | null,
  subject: Subject,
  random: Random,
): Promise<Cancelled | null> {
  const left = await markIn(source, subject);
  if (left !== null && left.state !== 'copying') throw refusal(subject, left);
  // Read the target's mark (its stored state of the move) before releasing the source. If a new
  // move begins afterwards, it changes that mark, so the swap below fails instead of deleting the
  // new copy.
  const arrived = target && (await markIn(target, subject));
  await source.database.write(() => swapMark(source.database, subject, left, null));
  const isOwn = arrived !== null && isAbandoned(arrived, source);
  if (target && isOwn) {
    const { database } = target;
    const mark = { ...arrived, run: `${randomId(random)}` };
    await database.write(() => swapMark(database, subject, arrived, mark));
    const arrival = new Arrival(database, subject, mark);
    await arrival.clear();
    await arrival.write(async () => {}, { state: 'moved' });
  }
  if (left) return { to: left.other.label, hasCopy: left.other.id !== target?.session.id };
  return target && isOwn ? { to: target.label, hasCopy: false } : null;
}

function refusal({ kind }: Subject, { state, other }: Mark): MoveError {
  const name = preview(kind);
  if (state === 'arriving') {
    const problem = `${name} is being moved from ${other.label} to the source`;
    return new MoveError(problem, 'Pass that database as --store.');
  }
  return new MoveError(
    `the move of ${name} to ${other.label} cannot be cancelled, since the source has deleted rows`,
    'Finish it by running the command without --cancel. Then you can move the kind back.',
  );
}
