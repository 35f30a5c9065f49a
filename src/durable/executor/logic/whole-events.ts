/**
 * Tells a machine that keeps a question from one that keeps an event, as `input: ({ event }) =>
 * event` does. The event gets a mark that spreads copy. In contexts and inputs, objects with the
 * mark lose their `replyTo`, so only a `replyTo` that was taken by name keeps its ask open.
 */
import type { EventObject } from 'xstate';
import { fieldsOf, isPlain } from '../../../fields.ts';
import { FIXED } from '../../../limits.ts';
import { isCollection, Walk } from '../../../wire/payload/walk.ts';
import { EntityReplyTo } from './entity-reply-to.ts';

/** Its value is the `replyTo`, since a copy may get another one under that name. */
const WHOLE = Symbol('event');

type Fields = Readonly<Record<PropertyKey, unknown>>;

export function markedAsWhole(event: EventObject): EventObject {
  const replyTo: unknown = Reflect.get(event, 'replyTo');
  return replyTo instanceof EntityReplyTo ? Object.assign({}, event, { [WHOLE]: replyTo }) : event;
}

/**
 * The value without marks and their `replyTo`; the same object if it has none. `before` has none,
 * so the parts that it shares with the value need no search.
 */
export function withoutKeptReplyTo<T>(value: T, before?: unknown): T {
  return new Search().cleaned(value, before) as T;
}

/** An event that is passed on keeps its own `replyTo`. Whole events in its fields lose theirs. */
export function withoutInnerReplyTo(event: EventObject): EventObject {
  if (!isPlain(event)) return event;
  return withoutKeptReplyTo(Object.assign({}, event, { [WHOLE]: null }));
}

const WALK = {
  maxDepth: FIXED.maxDecodeDepth + 1,
  // `Search` enters each object only once.
  maxValues: Number.POSITIVE_INFINITY,
  // The write refuses a cycle or a deeper value, and reports its path.
  cut: (container: object) => container,
  keepsUnchanged: true,
};

class Search {
  readonly #walk = new Walk(WALK);
  /** The results for objects that the value holds more than once. */
  readonly #seen = new Map<object, unknown>();

  cleaned(value: unknown, before: unknown): unknown {
    if (value === before || typeof value !== 'object' || value === null) return value;
    if (this.#walk.limitAt(value) !== null) return value;
    const cleaned = this.#seen.get(value) ?? this.#inside(value, before);
    this.#seen.set(value, cleaned);
    return cleaned;
  }

  #inside(value: object, before: unknown): unknown {
    const isComparable = Array.isArray(value)
      ? Array.isArray(before)
      : isPlain(value) && isPlain(before);
    const old = isComparable ? fieldsOf(before) : undefined;
    const visit = (part: unknown, key: unknown) => this.cleaned(part, old?.[key as string]);
    if (!isPlain(value)) return isCollection(value) ? this.#walk.into(value, visit) : value;
    const fields = unmarked(value);
    const cleaned = this.#walk.into(value, visit, fields);
    // The spread keeps the fields with symbols as keys, which a walk does not copy.
    return cleaned === fields ? fields : { ...fields, ...fieldsOf(cleaned) };
  }
}

function unmarked(value: Fields): Fields {
  if (!(WHOLE in value)) return value;
  const { [WHOLE]: mark, ...fields } = value;
  const { replyTo, ...others } = fields;
  return replyTo === mark ? others : fields;
}
