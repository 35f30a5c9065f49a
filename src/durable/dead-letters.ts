/**
 * The calls that list, resend and discard the dead letters of a kind: the messages that its
 * entities have refused. They work on any node or guest (client).
 */

import type { AskOptions } from '../actors/association/association.ts';
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { optionProblem } from '../errors/option-rules.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { DURABLE } from '../limits/durable.ts';
import { checkLimit, type EntityDeadLetter } from './query/dead-letter-queries.ts';
import type { ClusterEntities } from './serving/cluster-entities.ts';

export interface DeadLetterPage {
  /** Lists only the dead letters addressed to the entity with this key. */
  readonly key?: string | undefined;
  /** The `id` of the last dead letter on the previous page. */
  readonly after?: string | undefined;
  /** The maximum number of dead letters on the page. Default: 100. At most 1,000. */
  readonly limit?: number | undefined;
}

/** Selects dead letters by id, by entity key, or selects all dead letters of the kind. */
export type DeadLetterSelection =
  { readonly ids: readonly string[] } | { readonly key: string } | { readonly all: true };

export interface DeadLetterCalls {
  /**
   * Lists the refused messages and posts, newest first.
   *
   * The table `chartmesh_dead` keeps each dead letter for the kind's `forgetAfterMs`, but for at
   * least 14 days, or until you call `forget` for its entity. Without `forgetAfterMs`, it never
   * expires. The receiver's node also logs it, and emits it on `Cluster.actors.deadLetters$`. It
   * is stored but not emitted if that node dies during the write. If the entity moves to another
   * node before the write is confirmed, the emitted dead letter has `delivered: 'maybe'`, since the
   * new node may still run the message.
   *
   * Any node or guest can list dead letters while a node serves the kind. A guest can `resend` and
   * `discard` only if the nodes have `guestsMayManage`.
   *
   * @throws EntityError
   */
  deadLetters(page?: DeadLetterPage, options?: AskOptions): Promise<EntityDeadLetter[]>;
  /**
   * Moves dead letters back into the inbox, unchanged and in order. Resolves to how many were
   * moved.
   *
   * Each event keeps its sender (`by`) and its idempotency key (`once`), and is queued behind the
   * events that are already waiting. A dead letter is resent only once, even if two calls select
   * it. If the store's response is lost, the number that `resend` or `discard` returns may be too
   * low.
   *
   * - An event that is refused again becomes a new dead letter. A finished entity refuses every
   *   event, so discard the dead letters with the reason `finished`.
   * - The `once` key of a refused event is not remembered, so each repetition that is refused too
   *   becomes a separate dead letter. When any event with that `once` runs, all these dead letters
   *   are deleted, so a later `resend` cannot run it twice.
   * - A dead letter with the reason `once_conflict` reuses the `once` of a different event that has
   *   run. Discard it unless its event is really new. `resend` can run it only after `onceForMs`
   *   has passed, when the key has expired.
   * - If the event came from an `askEntity`, the asking entity has already received the refusal,
   *   and gets no reply when the event is resent.
   *
   * @throws EntityError
   */
  resend(letters: DeadLetterSelection, options?: AskOptions): Promise<number>;
  /** Deletes dead letters permanently. Resolves to how many were deleted. @throws EntityError */
  discard(letters: DeadLetterSelection, options?: AskOptions): Promise<number>;
}

export function deadLetterCalls({ router }: ClusterEntities, kind: string): DeadLetterCalls {
  const take = async (name: 'resend' | 'discard', given: unknown, options?: AskOptions) => {
    const selection = selectionIn(given);
    let total = 0;
    for (let lastId: number | null = null; ;) {
      const args: object = { ...selection, lastId };
      const taken = await router.query(kind, name, args, options);
      if (taken.count === 0) return total;
      total += taken.count;
      lastId = taken.lastId;
    }
  };
  return {
    deadLetters: async (page = {}, options) => {
      const { key, after, limit: wanted = DURABLE.letters } = pageIn(page);
      const limit = checkLimit(wanted);
      const letters: EntityDeadLetter[] = [];
      while (letters.length < limit) {
        const args = { key, after: letters.at(-1)?.id ?? after, limit: limit - letters.length };
        const part = await router.query(kind, 'deadLetters', args, options);
        if (part.length === 0) break;
        letters.push(...part);
      }
      return letters;
    },
    resend: (letters, options) => take('resend', letters, options),
    discard: (letters, options) => take('discard', letters, options),
  };
}

function pageIn(page: DeadLetterPage): DeadLetterPage {
  const problem = optionProblem(page, {}, ['key', 'after', 'limit']);
  if (problem === null) return page;
  throw new InvalidEntityOptionError(problem);
}

/**
 * Requires exactly one selector, so that an accidental `key: undefined` does not select all dead
 * letters.
 */
function selectionIn(given: unknown): object {
  const { ids, key, all } = fieldsOf(given);
  const isSingle = Object.keys(fieldsOf(given)).length === 1;
  if (isSingle && (ids !== undefined || key !== undefined || all === true)) return { ids, key };
  const rule = 'select the dead letters with one of { ids }, { key } or { all: true }';
  throw new InvalidEntityOptionError(`${rule}, got ${preview(given)}`);
}
