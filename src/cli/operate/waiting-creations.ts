/** Tells an operator that `forget` lets the creations run that wait behind halted entities. */
import { serviceOf } from '../../durable/entities.ts';
import { EntityError } from '../../errors/durable.ts';
import { ClusterError } from '../../errors.ts';
import type { Call } from '../call/call.ts';
import { counted } from '../terminal/progress.ts';

/** These pages have 100,000 messages. */
const MAX_PAGES = 500;

class WaitingCreationError extends ClusterError {
  readonly code = 'CREATION_WAITS';
  readonly hint = '--purge erases waiting creations together with their entities.';
}

/** Call it before the question. `ids` has each selected entity, as `kind/key`. */
export async function noteWaitingCreations(
  { guest, options, flags, note }: Call,
  { kind, keyPrefix }: { readonly kind: string; readonly keyPrefix: string | undefined },
  ids: ReadonlySet<string>,
): Promise<void> {
  if (flags.purge) return;
  const { router } = serviceOf(guest);
  let count = 0;
  let after: string | null = '';
  try {
    for (let pages = 0; after !== null && pages < MAX_PAGES && count < ids.size; pages += 1) {
      const args: object = { keyPrefix, after };
      const { keys, next } = await router.query(kind, 'blockedCreations', args, options);
      count += keys.filter((key) => ids.has(`${kind}/${key}`)).length;
      after = next;
    }
  } catch (error) {
    // Nodes up to 0.5.0 lack the query. `forget` itself meets and reports any other cause.
    if (!(error instanceof EntityError)) throw error;
  }
  if (count === 0) return;
  const bound = after !== null && count < ids.size ? 'at least ' : '';
  const subject = counted(count, 'halted entity has', 'halted entities have');
  note(
    new WaitingCreationError(
      `${bound}${subject} a waiting creation, which will run after \`forget\``,
    ),
  );
}
