/**
 * A `create` for the key of a halted entity waits in the inbox. This module tells the operator what
 * a command will do to such waiting creations.
 */
import { blockedKeys } from '../../durable/queue-reports.ts';
import { ClusterError } from '../../errors.ts';
import { counted } from '../../support/plurals.ts';
import type { Call } from '../call/call.ts';

/**
 * The note for commands that may end the halted run. Whether a new run starts depends on
 * `ifExists`, and on whether the machine then finishes.
 */
const GIVES_UP = {
  effect: 'may start a new run under new idempotency keys',
  hint: 'To abandon a job without starting a new run, erase both the job and its queued create() request with `chartmesh forget ENTITY --purge`.',
};

const RESUMES = {
  effect: 'may be dropped as a duplicate',
  hint: 'If you need another run, create the entity again when this run has finished.',
};

/**
 * Bounds the search for waiting creations before a command that resumes entities. At worst such a
 * creation is dropped as a duplicate, so the search must not delay a recovery.
 */
const PAGES_BEFORE_RESUMING = 5;

const NOTES = {
  forget: {
    effect: 'will run',
    hint: '--purge also erases the create() requests that are queued for these entities.',
  },
  'resolve --error': GIVES_UP,
  'retry --event': GIVES_UP,
  'resolve --output': RESUMES,
  retry: RESUMES,
  repair: RESUMES,
};

type CommandName = keyof typeof NOTES;

class WaitingCreationError extends ClusterError {
  readonly code = 'CREATION_WAITS';
  readonly hint: string;

  constructor(subject: string, command: CommandName) {
    const { effect, hint } = NOTES[command];
    super(`${subject} a waiting creation, which ${effect} after \`${command}\``);
    this.hint = hint;
  }
}

/**
 * Prints a note if selected entities have waiting creations. Call it before the confirmation
 * prompt. `ids` contains each selected entity, as `kind/key`.
 */
export async function noteWaitingCreations(
  { guest, options, flags, note }: Call,
  command: CommandName,
  keyPrefix: string | undefined,
  ids: ReadonlySet<string>,
): Promise<void> {
  if (flags.purge) return;
  const maxPages = NOTES[command] === RESUMES ? PAGES_BEFORE_RESUMING : undefined;
  let [count, isWhole] = [0, true];
  for (const kind of new Set([...ids].map((id) => id.slice(0, id.indexOf('/'))))) {
    const found = await blockedKeys(guest, { kind, keyPrefix }, options, maxPages);
    count += found.keys.filter((key) => ids.has(`${kind}/${key}`)).length;
    isWhole &&= found.isWhole;
  }
  if (count === 0) return;
  const bound = !isWhole && count < ids.size ? 'at least ' : '';
  const subject = counted(count, 'halted entity has', 'halted entities have');
  note(new WaitingCreationError(`${bound}${subject}`, command));
}

/** `noteWaitingCreations` for one entity. */
export function noteWaitingCreation(
  call: Call,
  command: CommandName,
  { kind, key }: { readonly kind: string; readonly key: string },
): Promise<void> {
  return noteWaitingCreations(call, command, key, new Set([`${kind}/${key}`]));
}
