/**
 * Phi accrual: a silence limit learned from the regularity of the heartbeats of a peer. After "The
 * phi accrual failure detector" (Hayashibara and others), in the form used by Akka.
 */

/** The settings of the phi accrual failure detector, which the option `phiAccrual` enables. */
export interface PhiOptions {
  /**
   * The suspicion level (phi) at which a node is reported as down. 8 means about one false alarm in
   * 10^8 heartbeats.
   */
  readonly threshold?: number;
  /**
   * An allowance for pauses, which is added to the mean heartbeat interval before the detector
   * begins to suspect a silent peer.
   */
  readonly acceptablePauseMs?: number;
  /**
   * The lower bound for the standard deviation. Without it, very regular heartbeats would leave
   * almost no tolerance beyond `acceptablePauseMs`.
   */
  readonly minStdDevMs?: number;
}

/** The options with all defaults applied. */
export type PhiSettings = Required<PhiOptions>;

/** The defaults of Akka. */
export const PHI_DEFAULTS: PhiSettings = {
  threshold: 8,
  acceptablePauseMs: 3_000,
  minStdDevMs: 100,
};

export interface Arrivals {
  readonly meanMs: number;
  readonly stdDevMs: number;
}

/** The silence after which phi reaches the threshold. */
export function phiLimitMs({ meanMs, stdDevMs }: Arrivals, options: PhiSettings): number {
  const { threshold, acceptablePauseMs, minStdDevMs } = options;
  return meanMs + acceptablePauseMs + deviationsAt(threshold) * Math.max(stdDevMs, minStdDevMs);
}

/** -log10 of the probability of a heartbeat at least `deviations` standard deviations late. */
export function phiOf(deviations: number): number {
  // A logistic approximation of the tail of the normal distribution, as in Akka.
  const e = Math.exp(-deviations * (1.5976 + 0.070566 * deviations * deviations));
  return deviations > 0 ? -Math.log10(e / (1 + e)) : -Math.log10(1 - 1 / (1 + e));
}

const known = new Map<number, number>();

/** The inverse of `phiOf`, by bisection. Results are cached, since a node has one threshold. */
export function deviationsAt(phi: number): number {
  const remembered = known.get(phi);
  if (remembered !== undefined) return remembered;
  let [low, high] = [-20, 20];
  for (let step = 0; step < 60; step += 1) {
    const middle = (low + high) / 2;
    if (phiOf(middle) < phi) low = middle;
    else high = middle;
  }
  known.set(phi, high);
  return high;
}

/** Enough samples for a stable estimate, and few enough to follow changes. */
const MAX_SAMPLES = 200;

/** The last intervals between heartbeats of a peer. */
export class ArrivalHistory {
  readonly #samples: number[] = [];
  #next = 0;
  #sum = 0;
  #squares = 0;

  /** Starts with the configured interval and a quarter of it as deviation. */
  constructor(expectedMs: number) {
    this.add(expectedMs - expectedMs / 4);
    this.add(expectedMs + expectedMs / 4);
  }

  add(intervalMs: number): void {
    const replaced = this.#samples[this.#next] ?? 0;
    this.#samples[this.#next] = intervalMs;
    this.#next = (this.#next + 1) % MAX_SAMPLES;
    this.#sum += intervalMs - replaced;
    this.#squares += intervalMs * intervalMs - replaced * replaced;
  }

  get arrivals(): Arrivals {
    const count = this.#samples.length;
    const meanMs = this.#sum / count;
    return { meanMs, stdDevMs: Math.sqrt(Math.max(0, this.#squares / count - meanMs * meanMs)) };
  }
}
