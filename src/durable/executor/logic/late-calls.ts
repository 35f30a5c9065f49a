/**
 * Tracks the late calls of one step: calls of its function that have exceeded the default timeout,
 * but still run and may succeed. Only the output of the most recent call can end the step, since
 * the next step must not start while that call runs. If an earlier call succeeds, the function is
 * evidently slow and not hung. The step then waits for its most recent call instead of retrying.
 *
 * None of this is stored. After a crash or a move to another node, the step is retried as after any
 * timeout.
 */
import { STEPS } from '../../../limits/steps.ts';
import type { Timer } from '../../../ports.ts';
import { Attachment } from '../../../xstate/attachment.ts';
import type { CallState } from '../../machine/attempts.ts';
import type { EffectHost } from './effects.ts';
import type { InvocationResult } from './invoked-state.ts';

export interface StartedCall extends CallState {
  readonly key: string;
  readonly attempt: number;
  /** When the step's function was called, by `clock.now()`. */
  readonly at: number;
}

interface LateCall {
  readonly timeout: unknown;
  timer: Timer;
  /** Set once the step has decided to await this call. */
  isAwaited?: true;
  result?: InvocationResult;
  onResult?: (result: InvocationResult) => void;
}

/** Keyed by the step's actor. A step has an entry from its first late call on. */
export const lateCalls = new Attachment<LateCalls>('lateCalls');

export class LateCalls {
  /** The step's most recent call, whether or not it is late. */
  latest: StartedCall;
  readonly #host: Pick<EffectHost, 'clock' | 'countLateCalls'>;
  /**
   * The late calls. The map stays small, because each call is removed after `STEPS.lateMs`, and a
   * step times out at most once a minute.
   */
  readonly #calls = new Map<StartedCall, LateCall>();
  /** The duration of the last late success. Null unless the step is known to be slow. */
  #slowMs: number | null = null;

  constructor(host: EffectHost, latest: StartedCall) {
    this.#host = host;
    this.latest = latest;
  }

  /** Registers a call that has just timed out. `timeout` is the timeout error. */
  add(call: StartedCall, timeout: unknown): void {
    const timer = this.#host.clock.setTimeout(() => this.#remove(call), STEPS.lateMs);
    this.#calls.set(call, { timeout, timer });
    call.isLate = true;
    this.#host.countLateCalls(1);
  }

  /**
   * Records the result of a late call. Returns the call's duration if it has succeeded and its
   * output can be trusted, and otherwise null.
   */
  settle(call: StartedCall, given: InvocationResult): number | null {
    const late = this.#calls.get(call);
    if (!late || late.result) return null;
    // Treat the call as timed out if it has read its `AbortSignal`. It may have returned early
    // because of the abort, with only a part of its work done.
    const result = call.hasReadSignal ? { error: late.timeout } : given;
    const tookMs = 'output' in result ? this.#host.clock.now() - call.at : null;
    this.#slowMs = tookMs ?? this.#slowMs;
    late.result = result;
    const isNeeded = late.isAwaited || (tookMs !== null && call === this.latest);
    if (late.onResult || !isNeeded) this.#remove(call);
    late.onResult?.(result);
    return tookMs;
  }

  /**
   * Whether the step should wait for its most recent call instead of retrying. Returns true at most
   * once for each call, which `awaitLatest` must then wait for.
   */
  claimLatest(): boolean {
    const late = this.#calls.get(this.latest);
    if (!late || late.isAwaited || this.#slowMs === null || this.latest.hasReadSignal) return false;
    this.#host.clock.clearTimeout(late.timer);
    late.isAwaited = true;
    return true;
  }

  /** How much longer the step awaits its latest call. */
  get waitMs(): number {
    const endsAt = this.latest.at + (this.#slowMs ?? 0) + STEPS.slowMarginMs;
    return Math.max(0, endsAt - this.#host.clock.now());
  }

  /**
   * Waits for the call that `claimLatest` has selected. `onResult` gets the call's result, or its
   * timeout error if there is none within `waitMs`. Returns a function that ends the wait.
   */
  awaitLatest(onResult: (result: InvocationResult) => void): () => void {
    const call = this.latest;
    const late = this.#calls.get(call);
    if (late?.result) {
      this.#remove(call);
      onResult(late.result);
    } else if (late) {
      late.onResult = onResult;
      late.timer = this.#host.clock.setTimeout(() => {
        this.#slowMs = null;
        this.settle(call, { error: late.timeout });
      }, this.waitMs);
    }
    return () => this.#remove(call);
  }

  /**
   * Forgets all late calls, except one that an attempt is waiting for. That attempt may keep
   * running after the entity halts, and still needs the result.
   */
  clear(): void {
    for (const [call, { onResult }] of this.#calls) if (!onResult) this.#remove(call);
  }

  #remove(call: StartedCall): void {
    const late = this.#calls.get(call);
    if (!late) return;
    this.#calls.delete(call);
    call.isLate = false;
    call.onDropped?.();
    this.#host.clock.clearTimeout(late.timer);
    this.#host.countLateCalls(-1);
  }
}
