/** Tells an operator that a command lets the creations run that wait behind halted entities. */
import { blockedKeys, type KeyRange } from '../../durable/queue-reports.ts';
import { ClusterError } from '../../errors.ts';
import type { Call } from '../call/call.ts';
import { counted } from '../terminal/progress.ts';

type GivingUp = 'forget' | 'resolve --error' | 'retry --event';

const PURGE = '--purge erases waiting creations together with their entities.';
const NO_NEW_RUN =
  'To give a job up without a new run, erase it and its waiting creation with `chartmesh forget ENTITY --purge`.';

/** Whether a new run starts depends on `ifExists`, and on whether the machine then finishes. */
const MAY_RUN = 'may start a new run under new idempotency keys';

class WaitingCreationError extends ClusterError {
  readonly code = 'CREATION_WAITS';
  readonly hint: string;

  constructor(subject: string, command: GivingUp) {
    const effect = command === 'forget' ? 'will run' : MAY_RUN;
    super(`${subject} a waiting creation, which ${effect} after \`${command}\``);
    this.hint = command === 'forget' ? PURGE : NO_NEW_RUN;
  }
}

/** Call it before the question. `ids` has each selected entity, as `kind/key`. */
export async function noteWaitingCreations(
  { guest, options, flags, note }: Call,
  command: GivingUp,
  range: KeyRange,
  ids: ReadonlySet<string>,
): Promise<void> {
  if (flags.purge) return;
  const { keys, isWhole } = await blockedKeys(guest, range, options);
  const count = keys.filter((key) => ids.has(`${range.kind}/${key}`)).length;
  if (count === 0) return;
  const bound = !isWhole && count < ids.size ? 'at least ' : '';
  const subject = counted(count, 'halted entity has', 'halted entities have');
  note(new WaitingCreationError(`${bound}${subject}`, command));
}

/** `noteWaitingCreations` for one entity. */
export function noteWaitingCreation(
  call: Call,
  command: GivingUp,
  { kind, key }: { readonly kind: string; readonly key: string },
): Promise<void> {
  return noteWaitingCreations(call, command, { kind, keyPrefix: key }, new Set([`${kind}/${key}`]));
}
