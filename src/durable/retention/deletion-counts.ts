/** Adds up what retention deletes, and reports the sums at a bounded rate. */
import type { ExpiredData } from '../../inspect/events.ts';
import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import { ByKind } from '../support/by-kind.ts';

/** The delay of the first report, so that it covers a batch rather than one entity. */
const FIRST_MS = 5_000;
/**
 * The shortest time between two reports about the same kind and the same type of data, such as its
 * history.
 */
const INTERVAL_MS = 600_000;

interface Sum {
  count: number;
  readonly alarm: Alarm;
  /** The earliest time of the next report, on the monotonic clock. */
  notBefore: number;
  flush(): void;
}

export type ReportDeleted = (kind: string, data: ExpiredData, count: number) => void;

export class DeletionCounts {
  readonly #clock: Clock;
  readonly #report: ReportDeleted;
  readonly #sums = new ByKind<ExpiredData, Sum>();
  #isStopped = false;

  constructor(clock: Clock, report: ReportDeleted) {
    this.#clock = clock;
    this.#report = report;
  }

  add(kind: string, data: ExpiredData, count: number): void {
    if (count === 0) return;
    const sum = this.#sums.get(kind, data) ?? this.#begin(kind, data);
    const isFirst = sum.count === 0;
    sum.count += count;
    if (this.#isStopped) sum.flush();
    else if (isFirst) sum.alarm.set(Math.max(FIRST_MS, sum.notBefore - this.#clock.now()));
  }

  /** Reports the deletions that have not been reported yet. */
  stop(): void {
    this.#isStopped = true;
    for (const sum of this.#sums.values()) sum.flush();
  }

  #begin(kind: string, data: ExpiredData): Sum {
    const flush = () => {
      const { count } = sum;
      sum.alarm.stop();
      sum.count = 0;
      sum.notBefore = this.#clock.now() + INTERVAL_MS;
      if (count > 0) this.#report(kind, data, count);
    };
    const sum: Sum = { count: 0, alarm: new Alarm(this.#clock, flush), notBefore: 0, flush };
    this.#sums.set(kind, data, sum);
    return sum;
  }
}
