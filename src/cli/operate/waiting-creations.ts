/** Tells an operator that `forget` lets the creations run that wait behind halted entities. */
import { blockedKeys, type KeyRange } from '../../durable/queue-reports.ts';
import { ClusterError } from '../../errors.ts';
import type { Call } from '../call/call.ts';
import { counted } from '../terminal/progress.ts';

class WaitingCreationError extends ClusterError {
  readonly code = 'CREATION_WAITS';
  readonly hint = '--purge erases waiting creations together with their entities.';
}

/** Call it before the question. `ids` has each selected entity, as `kind/key`. */
export async function noteWaitingCreations(
  { guest, options, flags, note }: Call,
  range: KeyRange,
  ids: ReadonlySet<string>,
): Promise<void> {
  if (flags.purge) return;
  const { keys, isWhole } = await blockedKeys(guest, range, options);
  const count = keys.filter((key) => ids.has(`${range.kind}/${key}`)).length;
  if (count === 0) return;
  const bound = !isWhole && count < ids.size ? 'at least ' : '';
  const subject = counted(count, 'halted entity has', 'halted entities have');
  note(
    new WaitingCreationError(
      `${bound}${subject} a waiting creation, which will run after \`forget\``,
    ),
  );
}
