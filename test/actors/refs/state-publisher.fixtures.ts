import type { Observable, Subscription } from 'rxjs';
import { onTestFinished } from 'vitest';

/** Records all states of a subscription, and its end. */
export class Listener {
  readonly heard: unknown[] = [];
  readonly subscription: Subscription;
  /** The error at the end, or null. */
  readonly end: Promise<unknown>;
  readonly #waiting = new Set<() => void>();

  constructor(values$: Observable<unknown>) {
    let finish = (_: unknown) => {};
    this.end = new Promise((resolve) => {
      finish = resolve;
    });
    this.subscription = values$.subscribe({
      next: (value) => {
        this.heard.push(value);
        for (const check of [...this.#waiting]) check();
      },
      error: finish,
      complete: () => finish(null),
    });
    onTestFinished(() => this.subscription.unsubscribe());
  }

  /** Resolves once the listener has got an equal state. */
  async until(value: unknown): Promise<void> {
    const text = JSON.stringify(value);
    await new Promise<void>((resolve) => {
      const check = () => {
        if (JSON.stringify(this.heard.at(-1)) !== text) return;
        this.#waiting.delete(check);
        resolve();
      };
      this.#waiting.add(check);
      check();
    });
  }
}
