/**
 * Shares the event loop between readers whose data is already in memory, so that no socket paces
 * them. Without it, a backlog would be handled in one turn, during which no heartbeat is sent.
 */
import type { Clock } from '../ports.ts';

/** The reading time after which timers and other links get their turn. A turn costs far less. */
export const SLICE_MS = 5;

/** Reads one piece, and returns whether to call it again. It must not throw. */
export type ReadStep = () => boolean;

export class TimeSlices {
  readonly #clock: Pick<Clock, 'afterPoll' | 'now'>;
  /** In round-robin order: the reader that was served last comes last. */
  readonly #readers = new Set<ReadStep>();
  #spentMs = 0;
  #isRunning = false;

  constructor(clock: Pick<Clock, 'afterPoll' | 'now'>) {
    this.#clock = clock;
  }

  /** Whether the present slice is used up, so that readers wait for the next I/O poll. */
  get isSpent(): boolean {
    return this.#spentMs >= SLICE_MS;
  }

  /** Calls `step` until it returns false: at once while the slice lasts, and then in later ones. */
  read(step: ReadStep): void {
    this.#readers.add(step);
    if (!this.#isRunning && !this.isSpent) this.#run();
  }

  #run(): void {
    this.#isRunning = true;
    try {
      for (const step of this.#readers) {
        const since = this.#clock.now();
        this.#readers.delete(step);
        if (step()) this.#readers.add(step);
        this.#spentMs += this.#clock.now() - since;
        if (this.isSpent) return this.#clock.afterPoll(() => this.#nextSlice());
      }
    } finally {
      this.#isRunning = false;
    }
  }

  #nextSlice(): void {
    this.#spentMs = 0;
    this.#run();
  }
}
