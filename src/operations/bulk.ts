/** Acts on many entities that an operator has counted and confirmed. */
import { EntityError } from '../errors/durable.ts';
import { explainedText, textOf } from '../errors/short-text.ts';
import { unquotedText } from '../redaction/quoted-secrets.ts';
import { FailureTally } from './failure-tally.ts';

/**
 * How many entities are handled concurrently: enough for the store to batch their writes, and few
 * enough not to slow down the application.
 */
const AT_ONCE = 32;

/** Resolves to whether one key of a batch still matches the filter. */
export type KeyCheck = (key: string) => Promise<boolean>;

export interface BulkAction {
  readonly kind: string;
  /** The entities that match the filter now. */
  readonly pages: AsyncIterable<{ readonly rows: readonly { readonly key: string }[] }>;
  /** Acts on one entity, and resolves to whether that had an effect. */
  act(key: string): Promise<boolean>;
  /**
   * True for a retry, which rejects if the entity halts before the reply. That is the same outcome
   * as a later halt, so the action counts as done, and the caller reads all outcomes afterwards.
   */
  readonly resumes?: boolean | undefined;
  /**
   * Checks a batch of keys again just before acting, for a filter whose result can change while a
   * page is being handled.
   */
  readonly stillMatches?: ((keys: readonly string[]) => KeyCheck) | undefined;
  onProgress?(): void;
}

/** Redacts the text of an error. Never rejects. */
type HideError = (text: string, error: unknown) => string | Promise<string>;

/** One action on the confirmed entities, with the counts of its outcomes. */
export class Bulk {
  /** The ids of the confirmed entities that have not been handled yet. */
  readonly #left: Set<string>;
  readonly #counts: { matched: number; done: number; noEffect: number; failed: number };
  readonly #hide: HideError;
  readonly #failures = new FailureTally();
  #unmatched = 0;
  #isStopped = false;
  /** The keys on which the action has had an effect, by kind. */
  readonly reachedKeys = new Map<string, string[]>();

  /** `ids` are the confirmed entities, as `kind/key`. The set is modified as they are handled. */
  constructor(ids: Set<string>, hide: HideError) {
    this.#left = ids;
    this.#hide = hide;
    this.#counts = { matched: ids.size, done: 0, noEffect: 0, failed: 0 };
  }

  /**
   * Acts on the entities that were confirmed and still match. The confirmation may have taken
   * minutes, so each page is read again just before its entities are handled.
   */
  async run({ kind, pages, act, resumes, stillMatches, onProgress }: BulkAction): Promise<void> {
    if (this.#left.size === 0 || this.#isStopped) return;
    const unlessHalted = (error: unknown) =>
      (resumes && error instanceof EntityError && error.reason === 'halted') ||
      Promise.reject(error);
    const actOn = async (key: string, matches: KeyCheck | undefined) => {
      if (this.#isStopped) return;
      try {
        if (matches && !(await matches(key))) this.#unmatched += 1;
        else if (!(await act(key).catch(unlessHalted))) this.#counts.noEffect += 1;
        else {
          this.#counts.done += 1;
          this.reachedKeys.getOrInsert(kind, []).push(key);
        }
      } catch (error) {
        // Each further entity would fail in the same way.
        if (error instanceof EntityError && error.reason === 'not_allowed') throw error;
        this.#counts.failed += 1;
        this.#failures.add(kind, key, await this.#hide(unquotedText(causeOf(error), error), error));
      }
      onProgress?.();
    };
    for await (const { rows } of pages) {
      const keys = rows.map(({ key }) => key).filter((key) => this.#left.delete(`${kind}/${key}`));
      while (keys.length > 0 && !this.#isStopped) {
        // Check only as many keys as can start immediately, because the check would be stale for
        // any that had to wait.
        const turn = keys.splice(0, stillMatches ? AT_ONCE : keys.length);
        const matches = stillMatches?.(turn);
        await inTurns(turn, (key) => actOn(key, matches));
      }
      if (this.#left.size === 0 || this.#isStopped) break;
    }
  }

  /**
   * Call it after the last `run`. It counts the entities that were never reached as having stopped
   * matching the filter.
   */
  finish(): void {
    if (!this.#isStopped) this.#unmatched += this.#left.size;
  }

  /** Lets the actions that have begun end, and begins no others. */
  stop(): void {
    this.#isStopped = true;
  }

  /** How many entities have not been handled. After `finish`, those that `stop` has spared. */
  get left(): number {
    const { matched, done, noEffect, failed, unmatched } = this.counts;
    return matched - done - noEffect - failed - unmatched;
  }

  get counts() {
    return { ...this.#counts, unmatched: this.#unmatched };
  }

  result() {
    return { ...this.counts, causes: this.#failures.groups() };
  }
}

/**
 * Runs `work` for all items, `AT_ONCE` at a time. After an error, it starts no further item, waits
 * for the running ones, and rethrows.
 */
async function inTurns<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const waiting = [...items];
  const errors: unknown[] = [];
  const worker = async () => {
    for (
      let item = waiting.shift();
      item !== undefined && errors.length === 0;
      item = waiting.shift()
    ) {
      await work(item).catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  if (errors.length > 0) throw errors[0];
}

/** Describes a failure without the entity's key, so that equal failures are counted together. */
function causeOf(error: unknown): string {
  if (!(error instanceof EntityError)) return textOf(error);
  const doubt = error.delivered === 'maybe' ? ', and may have arrived' : '';
  return `${error.reason}${doubt}${error.cause === undefined ? '' : `: ${explainedText(error.cause)}`}`;
}
