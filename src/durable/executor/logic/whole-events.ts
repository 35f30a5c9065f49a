/**
 * Tells a machine that keeps a question from one that keeps an event, as `input: ({ event }) =>
 * event` does. The event gets a mark that spreads copy. In contexts and inputs, objects with the
 * mark lose their `replyTo`, so only a `replyTo` that was taken by name keeps its ask open.
 */
import type { EventObject } from 'xstate';
import { FIXED } from '../../../limits.ts';
import { isPlainPrototype } from '../../../wire/payload/realm.ts';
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
  return new Search().cleaned(value, before, 0) as T;
}

/** An event that is passed on keeps its own `replyTo`. Whole events in its fields lose theirs. */
export function withoutInnerReplyTo(event: EventObject): EventObject {
  if (!isPlain(event)) return event;
  return withoutKeptReplyTo(Object.assign({}, event, { [WHOLE]: null }));
}

class Search {
  /** Objects may be shared, or form a cycle, which the write then refuses with its path. */
  readonly #seen = new Map<object, unknown>();

  cleaned(value: unknown, before: unknown, depth: number): unknown {
    if (value === before || typeof value !== 'object' || value === null) return value;
    if (depth > FIXED.maxDecodeDepth) return value;
    if (this.#seen.has(value)) return this.#seen.get(value);
    this.#seen.set(value, value);
    const cleaned = this.#inside(value, before, depth + 1);
    this.#seen.set(value, cleaned);
    return cleaned;
  }

  #inside(value: object, before: unknown, depth: number): object {
    if (Array.isArray(value)) return this.#list(value, before, depth);
    if (value instanceof Set || value instanceof Map) {
      const parts = [...value.values()];
      const cleaned = this.#list(parts, undefined, depth);
      if (cleaned === parts) return value;
      if (value instanceof Set) return new Set(cleaned);
      return new Map([...value.keys()].map((key, at) => [key, cleaned[at]]));
    }
    return isPlain(value) ? this.#fields(value, isPlain(before) ? before : {}, depth) : value;
  }

  #list(list: readonly unknown[], before: unknown, depth: number): readonly unknown[] {
    const old: readonly unknown[] = Array.isArray(before) ? before : [];
    const cleaned = list.map((part, at) => this.cleaned(part, old[at], depth));
    return cleaned.every((part, at) => Object.is(part, list[at])) ? list : cleaned;
  }

  #fields(value: Fields, before: Fields, depth: number): Fields {
    let result = value;
    if (WHOLE in value) {
      const { [WHOLE]: mark, ...unmarked } = value;
      const { replyTo, ...others } = unmarked;
      result = replyTo === mark ? others : unmarked;
    }
    let copy: Record<string, unknown> | null = null;
    for (const key in result) {
      const cleaned = this.cleaned(result[key], before[key], depth);
      if (Object.is(cleaned, result[key])) continue;
      copy ??= { ...result };
      copy[key] = cleaned;
    }
    return copy ?? result;
  }
}

function isPlain(value: unknown): value is Fields {
  return (
    typeof value === 'object' && value !== null && isPlainPrototype(Object.getPrototypeOf(value))
  );
}
