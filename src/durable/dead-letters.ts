/**
 * The calls that list, resend and discard the dead letters of a kind: the messages that its
 * entities have refused. They work on any node or guest (client).
 */
import type { AskOptions } from '../actors/association/association.ts';
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { unknownName } from '../errors/unknown-name.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { DURABLE } from '../limits/durable.ts';
import { checkLimit, type EntityDeadLetter } from './query/dead-letter-queries.ts';
import type { ClusterEntities } from './service/cluster-entities.ts';

export interface DeadLetterPage {
  /** Lists only the dead letters addressed to the entity with this key. */
  readonly key?: string | undefined;
  /** The `id` of the last dead letter on the previous page. */
  readonly after?: string | undefined;
  /** The maximum number of dead letters on the page. Default: 100. At most 1,000. */
  readonly limit?: number | undefined;
}

/** Selects dead letters by id, by entity key, or all of the kind. */
export type DeadLetterSelection =
  | { readonly ids: readonly string[] }
  | { readonly key: string }
  | { readonly all: true };

export interface DeadLetterCalls {
  /** Lists the refused messages and posts, newest first. @throws EntityError */
  deadLetters(page?: DeadLetterPage, options?: AskOptions): Promise<EntityDeadLetter[]>;
  /**
   * Moves dead letters back into the inbox, unchanged and in order. Resolves to how many were
   * moved.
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
    for (let lastId: number | null = null; ; ) {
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
  const isObject = typeof page === 'object' && page !== null;
  const problem = isObject
    ? unknownName(Object.keys(page), ['key', 'after', 'limit'])
    : `the page must be an object, got ${preview(page)}`;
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
  const rule = 'name the dead letters by one of { ids }, { key } and { all: true }';
  throw new InvalidEntityOptionError(`${rule}, got ${preview(given)}`);
}
