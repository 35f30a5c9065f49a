/** Tracks the steps that fail and are retried on this node, for `doctor` and the console. */

/** The recent failures of one step of a kind. All times are in milliseconds since 1970. */
export interface FailingStep {
  readonly step: string;
  /** Failed attempts since `since`. */
  readonly attempts: number;
  /** How many of those attempts belong to entities that have since halted. Missing if it is 0. */
  readonly haltedAttempts?: number;
  readonly since: number;
  /** When the latest attempt failed. */
  readonly at: number;
  /** The key of the entity of the last failure. */
  readonly key: string;
  /** The error of the last failure, redacted. */
  readonly error: string;
}

/** How long a step stays listed after its retry is due: twice the default timeout of a step. */
const LISTED_MS = 120_000;
/** How much longer a step stays listed after it has ended a job, which nothing will retry. */
export const FAILED_JOB_MS = 3_600_000 - LISTED_MS;
/** Bounds the steps of one kind, since spawned machines may have any number of inline steps. */
const MAX_STEPS = 32;
/**
 * For how many entities each step counts attempts separately. The attempts of further entities are
 * never added to `haltedAttempts`.
 */
const MAX_KEYS = 1_000;

interface Listed {
  failing: FailingStep;
  readonly attemptsByKey: Map<string, number>;
  readonly until: number;
}

export class FailingSteps {
  /** The failures by the name of their step. The step that failed last comes last. */
  readonly #listed = new Map<string, Listed>();

  /**
   * `retryAt` is null for the last attempt of a call. That attempt counts only while its step is
   * listed, and does not keep it listed, because `doctor --strict` fails for each listed step.
   */
  add(failure: Pick<FailingStep, 'step' | 'at' | 'key' | 'error'>, retryAt: number | null): void {
    const { step, at, key } = failure;
    const last = this.#listed.get(step);
    const earlier = last && last.until > at ? last : undefined;
    if (retryAt === null && !earlier) return;
    this.#listed.delete(step);
    const [oldest] = this.#listed.keys();
    if (this.#listed.size >= MAX_STEPS && oldest !== undefined) this.#listed.delete(oldest);
    const { attempts = 0, since = at } = earlier?.failing ?? {};
    const attemptsByKey = earlier?.attemptsByKey ?? new Map<string, number>();
    const own = attemptsByKey.get(key) ?? 0;
    if (own > 0 || attemptsByKey.size < MAX_KEYS) attemptsByKey.set(key, own + 1);
    this.#listed.set(step, {
      attemptsByKey,
      failing: { ...earlier?.failing, ...failure, attempts: attempts + 1, since },
      until: Math.max(earlier?.until ?? 0, retryAt === null ? 0 : retryAt + LISTED_MS),
    });
  }

  halted(key: string): void {
    for (const listed of this.#listed.values()) {
      const { failing, attemptsByKey } = listed;
      const haltedAttempts = (failing.haltedAttempts ?? 0) + (attemptsByKey.get(key) ?? 0);
      if (attemptsByKey.delete(key)) listed.failing = { ...failing, haltedAttempts };
    }
  }

  list(now: number): readonly FailingStep[] {
    return [...this.#listed.values()].flatMap(({ failing, until }) => (until > now ? failing : []));
  }
}

/** Adds up the lists of several nodes. */
export function mergedFailing(all: readonly FailingStep[]): readonly FailingStep[] {
  const merged = new Map<string, FailingStep>();
  for (const each of all) {
    const other = merged.get(each.step);
    const haltedAttempts = (each.haltedAttempts ?? 0) + (other?.haltedAttempts ?? 0);
    merged.set(each.step, {
      ...(other && other.at > each.at ? other : each),
      attempts: each.attempts + (other?.attempts ?? 0),
      ...(haltedAttempts > 0 && { haltedAttempts }),
      since: Math.min(each.since, other?.since ?? each.since),
    });
  }
  return [...merged.values()];
}
