import type { Clock, Timer } from '../../../ports.ts';

/** The date at which a simulation starts. */
export const START_MS = Date.UTC(2026, 0, 1);

/** The clock of one hosted entity. Its timers fire only when the search says so. */
export class PrivateClock implements Clock {
  readonly machineStartedAt = 0;
  date: number;
  #timers: { readonly at: number; readonly fire: () => void }[] = [];

  constructor(date: number) {
    this.date = date;
  }

  /** The dates of the timers, the earliest first. */
  get timers(): readonly number[] {
    return this.#timers.map(({ at }) => at);
  }

  fireNext(): void {
    this.#timers.shift()?.fire();
  }

  now(): number {
    return this.date;
  }

  wallNow(): number {
    return this.date;
  }

  setTimeout(fire: () => void, delayMs: number): Timer {
    const timer = { at: this.date + Math.max(0, delayMs), fire };
    this.#timers.splice(this.#timers.findLastIndex(({ at }) => at <= timer.at) + 1, 0, timer);
    return timer;
  }

  clearTimeout(timer: Timer): void {
    this.#timers = this.#timers.filter((each) => each !== timer);
  }

  endOfTurn(run: () => void): void {
    void Promise.resolve().then(run);
  }

  afterPoll(run: () => void): void {
    this.setTimeout(run, 0);
  }
}
