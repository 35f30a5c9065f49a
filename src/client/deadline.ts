import { aborted, type ClientClock } from './platform.ts';

/**
 * A signal that aborts on timeout, or with an outer signal. It then removes its timer and listener.
 */
export interface Deadline {
  readonly signal: AbortSignal;
  /** Restarts the timeout with a new duration. `onTimeout` then runs instead of the abort. */
  renew(ms: number, onTimeout?: () => void): void;
  end(): void;
}

export function deadline(clock: ClientClock, ms: number, outer?: AbortSignal): Deadline {
  const controller = new AbortController();
  const { signal } = controller;
  const end = () => {
    clock.clearTimeout(timer);
    outer?.removeEventListener('abort', end);
    controller.abort();
  };
  let timer = clock.setTimeout(end, ms);
  outer?.addEventListener('abort', end);
  if (outer?.aborted) end();
  return {
    signal,
    end,
    renew(nextMs, onTimeout = end) {
      clock.clearTimeout(timer);
      if (!signal.aborted) timer = clock.setTimeout(onTimeout, nextMs);
    },
  };
}

/** Resolves after `ms`, or when the signal aborts. */
export function pause(clock: ClientClock, ms: number, signal: AbortSignal): Promise<undefined> {
  return aborted(deadline(clock, ms, signal).signal);
}
