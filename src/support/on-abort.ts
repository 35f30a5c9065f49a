interface Waiting {
  readonly listener: () => void;
  /** The callbacks, in order of registration. */
  readonly runs: Set<() => void>;
}

const waiting = new WeakMap<AbortSignal, Waiting>();

/**
 * Calls `run` when the signal is aborted, or at once if it already is. The returned function
 * unsubscribes. All callbacks of a signal share one listener, because a signal searches its
 * listeners whenever one is added or removed, so many native listeners take quadratic time.
 */
export function onAbort(signal: AbortSignal, run: () => void): () => void {
  if (signal.aborted) {
    run();
    return () => {};
  }
  const present = waiting.get(signal) ?? listen(signal);
  // Wrap the callback, so that a function that is registered twice is called twice.
  const own = () => run();
  present.runs.add(own);
  return () => {
    if (!present.runs.delete(own) || present.runs.size > 0) return;
    if (waiting.get(signal) === present) waiting.delete(signal);
    signal.removeEventListener('abort', present.listener);
  };
}

function listen(signal: AbortSignal): Waiting {
  const runs = new Set<() => void>();
  const listener = () => {
    waiting.delete(signal);
    for (const run of [...runs]) if (runs.delete(run)) run();
  };
  const present = { listener, runs };
  waiting.set(signal, present);
  signal.addEventListener('abort', listener, { once: true });
  return present;
}

/** Passes the awaited value to `use`, or rejects with the signal's reason if it aborts first. */
export function unlessAborted<T, R>(
  awaited: Promise<T>,
  signal: AbortSignal,
  use: (value: T) => R | PromiseLike<R>,
): Promise<R> {
  return new Promise((resolve, reject: (error: unknown) => void) => {
    const cancel = () => reject(signal.reason);
    const letGo = onAbort(signal, cancel);
    // Runs `use` in the same callback, so later messages cannot overtake this value.
    const used = awaited.then((value) => {
      letGo();
      signal.throwIfAborted();
      return use(value);
    });
    used.then(resolve, (error: unknown) => {
      letGo();
      reject(error);
    });
  });
}
