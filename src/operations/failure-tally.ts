/** The failures of a command on many entities, grouped by cause as `doctor` groups halts. */
import { causesOf } from '../inventory/causes.ts';
import type { FailureGroup } from '../support/fates.ts';

/** How many different error messages are kept. They take at most about 20 MB. */
const MAX_TEXTS = 20_000;
/** How many causes the summary lists. The others are counted together. */
const MAX_CAUSES = 10;
const SAMPLES = 3;

/**
 * The failures that have the same message. `key` is the key of the first entity that failed with
 * it.
 */
interface Alike {
  readonly key: string;
  count: number;
  readonly ids: string[];
}

export class FailureTally {
  /** By kind, and then by text. */
  readonly #kinds = new Map<string, Map<string, Alike>>();
  readonly #beyond: Alike = { key: '', count: 0, ids: [] };
  #texts = 0;

  add(kind: string, key: string, text: string): void {
    const texts = this.#kinds.getOrInsert(kind, new Map());
    if (!texts.has(text) && this.#texts < MAX_TEXTS) {
      texts.set(text, { key, count: 0, ids: [] });
      this.#texts += 1;
    }
    const alike = texts.get(text) ?? this.#beyond;
    alike.count += 1;
    if (alike.ids.length < SAMPLES) alike.ids.push(`${kind}/${key}`);
  }

  /**
   * Returns the groups, the largest first. Those beyond `MAX_CAUSES` are merged into a last group.
   */
  groups(): readonly FailureGroup[] {
    const all = merged([...this.#kinds.values()].flatMap(groupsOf)).sort(
      (a, b) => b.count - a.count,
    );
    const rest = [...all.splice(MAX_CAUSES), this.#beyond];
    const count = rest.reduce((sum, each) => sum + each.count, 0);
    const ids = rest.flatMap((each) => each.ids).slice(0, SAMPLES);
    return count > 0 ? [...all, { cause: 'other causes', count, ids }] : all;
  }
}

/** Merges the groups of different kinds that have the same cause, as they do after an outage. */
function merged(groups: readonly FailureGroup[]): FailureGroup[] {
  const byCause = new Map<string, FailureGroup>();
  for (const { cause, count, ids } of groups) {
    const known = byCause.get(cause) ?? { count: 0, ids: [] };
    byCause.set(cause, {
      cause,
      count: known.count + count,
      ids: [...known.ids, ...ids].slice(0, SAMPLES),
    });
  }
  return [...byCause.values()];
}

function groupsOf(texts: ReadonlyMap<string, Alike>): readonly FailureGroup[] {
  const idsByKey = new Map([...texts.values()].map(({ key, ids }) => [key, ids]));
  const failed = [...texts].map(([halted, { key, count }]) => {
    return { halted, key, count, isUnreadable: false };
  });
  return causesOf(failed).map(({ text: cause, count, keys }) => {
    return { cause, count, ids: keys.flatMap((key) => idsByKey.get(key) ?? []).slice(0, SAMPLES) };
  });
}
