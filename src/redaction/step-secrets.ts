/**
 * The secrets that the error of a step may quote. In an outage, all parallel steps of an entity
 * fail together, and a search of the entity's whole data for each of them would block the node.
 */
import type { AnyActorRef } from 'xstate';
import { isPlain } from '../fields.ts';
import type { Clock } from '../ports.ts';
import { dataOfActor } from './quoted-secrets.ts';
import { type IsSecret, secretsIn } from './redaction.ts';

/** A search is reused only briefly, because an application may change its data in place. */
const REUSE_MS = 100;

const SEARCHES = new WeakMap<object, Search>();

/** The secrets of an actor and its descendants, including those that it has had a moment ago. */
export function secretsAtFailure(
  root: Pick<AnyActorRef, 'getSnapshot'> | null | undefined,
  isSecret: IsSecret,
  clock: Pick<Clock, 'now'>,
): readonly string[] {
  if (!root) return [];
  const last = SEARCHES.get(root);
  const search = last && clock.now() < last.usableUntil ? last : new Search();
  search.add(dataOfActor(root.getSnapshot()), isSecret);
  if (search !== last) {
    search.usableUntil = clock.now() + REUSE_MS;
    SEARCHES.set(root, search);
  }
  return search.secrets;
}

class Search {
  usableUntil = 0;
  /** It stays the same list until a secret is added, so that `withoutQuoted` reuses its search. */
  secrets: readonly string[] = [];
  readonly #found = new Set<string>();
  readonly #searched = new WeakSet<object>();
  /** The name under which a field's value was searched, since the name decides what is secret. */
  readonly #names = new WeakMap<object, string>();

  add(data: readonly unknown[], isSecret: IsSecret): void {
    const unsearched = data.flatMap((part) => {
      if (!isObject(part) || this.#searched.has(part)) return [];
      this.#searched.add(part);
      // `assign` creates a new context, most of whose fields have not changed.
      return [isPlain(part) ? Object.fromEntries(Object.entries(part).filter(this.#isNew)) : part];
    });
    for (const secret of secretsIn(unsearched, isSecret)) this.#found.add(secret);
    if (this.#found.size > this.secrets.length) this.secrets = [...this.#found];
  }

  readonly #isNew = ([name, value]: readonly [string, unknown]): boolean => {
    if (!isObject(value)) return true;
    const isNew = this.#names.get(value) !== name;
    this.#names.set(value, name);
    return isNew;
  };
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
