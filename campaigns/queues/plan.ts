/** Draws the options of a seed's queue, and the behaviour of each of its items. */
import type { Rate } from '../../src/durable/machine/limit.ts';
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import { pick } from '../slow-links.ts';

export const KEYS = ['a', 'b', 'c', 'd', 'e'];
export const TIMEOUT_MS = 1_000;

export interface Plan {
  readonly perKey: number;
  readonly batch: number | undefined;
  readonly keyRate: Rate | undefined;
  readonly limit: { readonly concurrency?: number; readonly rate?: Rate } | undefined;
  /** Whether `limit` is a function, which divides the keys between two limits. */
  readonly hasTwoLimits: boolean;
  readonly retries: number;
  readonly mayFail: boolean;
  readonly expireAfterMs: number | undefined;
  /** The shares of the items that fail at least once, that have no key, and that have `once`. */
  readonly failing: number;
  readonly keyless: number;
  readonly once: number;
  /** The durations of calls. */
  readonly callsMs: readonly number[];
  readonly bursts: readonly number[];
  readonly hasControls: boolean;
  /** The largest one-way latency of the store. */
  readonly storeMs: number;
  /** Whether new items meet keys that are being deleted after an idle hour. */
  readonly hasIdleHour: boolean;
}

/**
 * How an attempt ends. `hangs` rejects once it is aborted, and `outlasts` ignores its abort and
 * resolves after its timeout.
 */
export type Ending = 'ok' | 'throws' | 'retryAfter' | 'fatal' | 'hangs' | 'outlasts';

export function drawPlan(random: SeededRandom): Plan {
  const one = <const T>(...choices: T[]) => pick(random, choices);
  const none = undefined;
  const keyRate = one(none, none, none, { count: 8, perMs: 500 }, { count: 40, perMs: 6_000 });
  const rate = { count: 8, perMs: 400 };
  const limit = one(none, none, { concurrency: 2 }, { concurrency: 6 }, { concurrency: 4, rate });
  const callsMs = one([0], [0, 0, 0, 2], [0, 1, 5, 20], [0, 0, 3, 3, 30, 400]);
  const isFast = !keyRate && !(limit && 'rate' in limit) && Math.max(...callsMs) < 10;
  return {
    perKey: one(1, 1, 1, 3),
    batch: one(none, none, none, 4, 30),
    keyRate,
    limit,
    hasTwoLimits: one(false, true),
    retries: one(1, 2, 5),
    mayFail: one(false, true),
    expireAfterMs: one(none, none, none, 3_000, 15_000),
    failing: one(0, 0.02, 0.1) / (isFast ? 4 : 1),
    keyless: one(0, 0, 0.2, 0.6),
    once: one(0, 0.3),
    callsMs,
    bursts: isFast ? [1, 1, 3, 3, 8, 8, 20, 20, 40, 300] : [1, 1, 1, 3, 8, 20],
    hasControls: one(false, true, true),
    storeMs: one(1, 1, 5, 25),
    hasIdleHour: one(false, false, false, true),
  };
}

/** How the first calls of an item end. All later ones succeed. */
export function drawEndings(random: SeededRandom, { failing }: Plan): Ending[] {
  if (random.float() >= failing) return [];
  const endings = ['throws', 'throws', 'retryAfter', 'retryAfter', 'fatal', 'hangs', 'outlasts'];
  return Array.from({ length: pick(random, [1, 1, 2, 3]) }, () => pick(random, endings) as Ending);
}

export function limitNameOf({ hasTwoLimits }: Plan, queueKey: string): string {
  return hasTwoLimits && queueKey > 'b' ? 'second' : 'first';
}
