/**
 * Finds the entities in a kind's option `keepAwake` that have no record. One that fails on its
 * first start is halted without a row in the store, so a count of halted rows would miss it.
 */
import type { StoredTrouble } from '../../inventory/stored.ts';
import type { Clock } from '../../ports.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import { readOf } from '../entity/kind/read-of.ts';
import type { StoreSession, Tag } from '../store/entity-store.ts';
import { CachedResult } from '../support/cached-result.ts';
import { LATE_MS } from './kind-health.ts';

export class UnstartedEntities {
  readonly #kind: EntityKind;
  readonly #store: Pick<StoreSession, 'read'>;
  readonly #keys: CachedResult<readonly string[]>;
  /**
   * For each key whose record was found, the id of the write that stored it. The next read passes
   * this id, so that the store need not return an unchanged record again.
   */
  readonly #tags = new Map<string, Tag>();

  constructor(kind: EntityKind, store: Pick<StoreSession, 'read'>, clock: Clock) {
    // Report no missing entities during the first `LATE_MS`. A kind that has just started may not
    // have its shards yet, so its entities cannot have started.
    const dueAt = clock.now() + LATE_MS;
    this.#kind = kind;
    this.#store = store;
    this.#keys = new CachedResult(clock, async () => (clock.now() < dueAt ? [] : this.#find()));
  }

  /** Counts each `keepAwake` entity that has no record as halted, and adds it to `trouble`. */
  async addTo(trouble: StoredTrouble): Promise<StoredTrouble> {
    const keys = await this.#keys.get();
    const [first] = keys;
    if (first === undefined) return trouble;
    const text = `not started, so not listed: retry ${this.#kind.name}/${first} by its key, to see the cause`;
    const cause = { text, isUnreadable: false, count: keys.length, keys: [first] };
    const causes = [...trouble.causes, cause].sort((a, b) => b.count - a.count);
    return { ...trouble, halted: trouble.halted + keys.length, causes };
  }

  async #find(): Promise<readonly string[]> {
    const keys = [...this.#kind.keepAwake];
    const exists = await Promise.all(keys.map((key) => this.#exists(key)));
    return keys.filter((_, at) => !exists[at]);
  }

  async #exists(key: string): Promise<boolean> {
    const was = this.#tags.get(key) ?? null;
    const { tag, body } = await this.#store.read({ ...readOf(this.#kind.name, key), was });
    if (tag === null || (body === null && tag !== was)) return false;
    this.#tags.set(key, tag);
    return true;
  }
}
