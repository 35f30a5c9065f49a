/** Holds the `post()` calls that are made while the node is not running, until the node starts. */
import { timeLimitMs, usableSignal } from '../../actors/association/deadlines.ts';
import type { EntityPostOptions } from '../../actors/refs/entity-ref.ts';
import { EntityError, type EntityErrorReason } from '../../errors/durable.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import { onAbort } from '../../support/on-abort.ts';

export class EarlyPosts {
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Holds a post until the node starts. The next `release` then calls `post`, with what remains of
   * the timeout. Rejects with `EntityError` if the timeout expires or the signal aborts first.
   */
  hold(
    entity: string,
    options: EntityPostOptions,
    post: (options: EntityPostOptions) => Promise<void>,
  ): Promise<void> {
    const clock = this.#clock;
    return new Promise((resolve, reject) => {
      const limitMs = timeLimitMs(options.timeoutMs ?? DURABLE.askMs);
      const until = clock.now() + limitMs;
      const signal = usableSignal(options.signal);
      const isRepeatable = options.once !== undefined;
      const errorOf = (reason: EntityErrorReason, cause?: unknown) =>
        new EntityError(entity, reason, 'no', { cause, isRepeatable });
      if (signal?.aborted) throw errorOf('cancelled', signal.reason);
      if (this.#waiting.size >= DURABLE.maxOpenRequests) {
        throw errorOf('overloaded', new RangeError(`the limit is ${DURABLE.maxOpenRequests}`));
      }
      const end = () => {
        this.#waiting.delete(run);
        clock.clearTimeout(timer);
        detach?.();
      };
      const fail = (reason: EntityErrorReason, cause?: unknown) => {
        end();
        reject(errorOf(reason, cause));
      };
      const run = () => {
        end();
        resolve(post({ ...options, timeoutMs: Math.max(1, until - clock.now()) }));
      };
      const timer = clock.setTimeout(() => fail('stopped'), limitMs);
      const detach = signal ? onAbort(signal, () => fail('cancelled', signal.reason)) : undefined;
      this.#waiting.add(run);
    });
  }

  /** Runs the waiting posts, in the order of their calls. */
  release(): void {
    for (const run of [...this.#waiting]) run();
  }
}
