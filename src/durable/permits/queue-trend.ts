/**
 * Detects whether a queue for permits is a backlog that is being drained, as opposed to the queue
 * of a service that keeps receiving new jobs.
 */

/** The weight of the latest event. About the last 16 arrivals and starts decide the trend. */
const WEIGHT = 1 / 16;
/** A queue is draining if at least three attempts start for each one that arrives. */
const MAX_ARRIVAL_SHARE = 1 / 4;

export class QueueTrend {
  /** The moving average of the share of arrivals among arrivals and starts. */
  #arrivalShare = 1;

  get isDraining(): boolean {
    return this.#arrivalShare <= MAX_ARRIVAL_SHARE;
  }

  arrived(): void {
    this.#arrivalShare += (1 - this.#arrivalShare) * WEIGHT;
  }

  started(): void {
    this.#arrivalShare -= this.#arrivalShare * WEIGHT;
  }
}
