/** The parts of selecting entities that the commands and the console share. */
import type { StateValue } from 'xstate';
import type { AskOptions } from '../actors/association/association.ts';
import { ACTIVITIES, type Activity } from '../durable/record/due-times.ts';
import { EntityError } from '../errors/durable.ts';
import { fieldsOf } from '../fields.ts';
import type { KeyCheck } from './bulk.ts';
import { parseCursor } from './cursor.ts';
import type { Handle } from './handles.ts';

export type Where = Readonly<Record<string, unknown>>;

/**
 * A cause as it can be printed and typed. Line breaks and other control characters become spaces,
 * and so does U+FFFD, which the commands print in their place.
 */
export function typableCause(text: string): string {
  return text.replace(/[\p{Cc}\u2028-\u202e\u2066-\u2069\ufffd]/gu, ' ');
}

/** Whether an error has a cause, whose parts around each `…` must occur in their order. */
export function hasCause(error: string, cause: string): boolean {
  const text = typableCause(error);
  let from = 0;
  return typableCause(cause)
    .split('…')
    .every((part) => {
      const at = text.indexOf(part, from);
      from = at + part.length;
      return at >= 0;
    });
}

/** The index values that a typed text may mean: `17` is the string, and the number. */
export function meaningsOf(text: string): readonly unknown[] {
  const isLiteral =
    /^(true|false|null)$/.test(text) ||
    (Number.isFinite(Number(text)) && String(Number(text)) === text);
  return isLiteral ? [text, JSON.parse(text)] : [text];
}

/** The `stillMatches` of a bulk action, if its status is one that changes as jobs run. */
export function statusCheck(handle: Handle, wanted: string | undefined, options: AskOptions) {
  const status = ACTIVITIES.find((each) => each === wanted);
  if (status === undefined) return undefined;
  const search: KeyCheck = async (key) =>
    (await handle.list({ status, keyPrefix: key, limit: 1 }, options))[0]?.key === key;
  // A node of 0.6.0 ignores `keys`. It lists other entities, or fails on a large one.
  const matchingAmong = async (keys: readonly string[]): Promise<readonly string[] | null> => {
    const filter = { status, limit: keys.length, internal: { keys } };
    try {
      const found = (await handle.list(filter, options)).map(({ key }) => key);
      return found.every((key) => keys.includes(key)) ? found : null;
    } catch (error) {
      if (EntityError.is(error) && error.reason === 'too_large') return null;
      throw error;
    }
  };
  return (keys: readonly string[]): KeyCheck => {
    const matching = matchingAmong(keys);
    return async (key) => (await matching)?.includes(key) ?? search(key);
  };
}

export interface IndexQuery {
  /** They are listed one after the other. No entity may match two of them. */
  readonly searches: readonly Where[];
  /** The other arguments of `list`. */
  readonly filter: object;
  readonly after: string | undefined;
  readonly limit: number;
  /** Computes `failure` from an item of `list`. */
  readonly failureOf?: ((item: unknown) => string | undefined) | undefined;
}

export interface IndexedEntity {
  readonly key: string;
  readonly since: number;
  readonly value: StateValue;
  /** Only the secrets that it quotes from the entity are hidden. */
  readonly halted: string | null;
  /** The step and the error of a failed job. */
  readonly failure?: string;
  /** Set if all its steps wait for a permit. */
  readonly isQueued?: true;
  /** Only if the filter has `internal.showsActivity`. */
  readonly activity?: Activity;
}

/** Reads a page with the public `list`. Only the last page, whose `next` is null, is short. */
export async function listIndexed(
  handle: Handle,
  { searches, filter, after: cursor = '[0,""]', limit, failureOf }: IndexQuery,
  options: AskOptions,
): Promise<{ readonly entities: readonly IndexedEntity[]; readonly next: string | null }> {
  const [first, after] = parseCursor<[number, string]>(cursor, ([at]) => Number.isInteger(at));
  const entities: IndexedEntity[] = [];
  for (const [index, where] of searches.entries()) {
    if (index < first) continue;
    const page = { after: index === first ? after : '', limit: limit - entities.length };
    const items = await handle.list({ ...filter, where, ...page }, options);
    for (const item of items) {
      const { value, status, steps } = fieldsOf(item);
      const halted = fieldsOf(item).redactedHalted ?? fieldsOf(item).halted;
      const isQueued = Array.isArray(steps) && steps.every((step) => step.status === 'queued');
      const activity = ACTIVITIES.find((each) => each === fieldsOf(item).activity);
      const failure = failureOf?.(item);
      entities.push({
        key: item.key,
        since: item.since.getTime(),
        // Logic without states has only a status.
        value: (value ?? status) as StateValue,
        halted: typeof halted === 'string' ? halted : null,
        ...(failure && { failure }),
        ...(isQueued && { isQueued }),
        ...(activity && { activity }),
      });
    }
    const last = items[page.limit - 1];
    if (last) return { entities, next: JSON.stringify([index, fieldsOf(last).cursor ?? last.key]) };
  }
  return { entities, next: null };
}
