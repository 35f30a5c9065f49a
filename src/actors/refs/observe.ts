import { Observable } from 'rxjs';
import { runContained } from '../../system/no-context.ts';

/** Gets any number of values, then at most an error or a completion. */
export interface Sink<T> {
  next(value: T): void;
  error(error: unknown): void;
  complete(): void;
}

/**
 * Makes an observable. Each subscription calls `open`, and its end calls the returned function. One
 * cause often ends many subscriptions, so each end gets its own async context.
 */
export function stream<T>(open: (sink: Sink<T>) => () => void): Observable<T> {
  return new Observable((subscriber) =>
    open({
      next: (value) => subscriber.next(value),
      error: (error) => runContained(() => subscriber.error(error)),
      complete: () => runContained(() => subscriber.complete()),
    }),
  );
}

/** An observable of all values after the subscription. */
export function eventsOf<T>(listen: (listener: (value: T) => void) => () => void): Observable<T> {
  return stream((sink) => listen((value) => sink.next(value)));
}

/** An observable of the current value, and of the new value after each change. */
export function currentAndChanges<T>(
  read: () => T,
  watch: (changed: () => void) => () => void,
): Observable<T> {
  return stream((sink) => {
    // Watches first: a subscriber may cause a change while handling the current value.
    const end = watch(() => sink.next(read()));
    sink.next(read());
    return end;
  });
}
