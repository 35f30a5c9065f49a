/** Lets a step return an Observable, such as a request of the HTTP client of NestJS. */
import type { Observable } from 'rxjs';
import { fieldsOf } from '../../fields.ts';
import type { RunArgs } from './attempts.ts';

/** The output of a step whose function returns `T`. */
export type StepResult<T> = LastValue<Awaited<T>>;
type LastValue<T> = T extends Observable<infer TValue> ? TValue : T;

/** `subscribe` alone would also match an actor, or the client of a message broker. */
export function isObservable(value: unknown): value is Observable<unknown> {
  try {
    const { pipe, subscribe } = fieldsOf(value);
    return typeof pipe === 'function' && typeof subscribe === 'function';
  } catch {
    // A getter or a proxy that throws must not fail a step that has succeeded.
    return false;
  }
}

/** Wraps a step's function, so that an Observable that it returns is replaced by its last value. */
export function awaitingObservable(
  run: (args: RunArgs) => unknown,
): (args: RunArgs) => Promise<unknown> {
  return (args) => {
    const result = run(args);
    // An Observable that is already running may have ended by the next microtask.
    if (isObservable(result)) return lastValueOf(result, args);
    return Promise.resolve(result).then((value) =>
      isObservable(value) ? lastValueOf(value, args) : value,
    );
  };
}

/**
 * Unlike `lastValueFrom` of rxjs, it resolves to undefined if the Observable completes without a
 * value, because an error would repeat work that has succeeded.
 */
function lastValueOf(source: Observable<unknown>, { signal, call }: RunArgs): Promise<unknown> {
  // A timeout ends the subscription, so the entity must not wait for a late result.
  if (call) call.hasReadSignal = true;
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    let last: unknown;
    const subscription = source.subscribe({
      next: (value) => {
        last = value;
      },
      error: reject,
      complete: () => resolve(last),
    });
    const abort = () => {
      reject(signal.reason);
      subscription.unsubscribe();
    };
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort);
  });
}
