import type { Observer, Subscription } from 'xstate';
import type { ClientClock } from './platform.ts';

/** The part of an XState actor that `useSelector` and `waitFor` need. */
export interface Readable<T> {
  getSnapshot(): T;
  subscribe(observer: Observer<T>): Subscription;
  subscribe(
    next?: (value: T) => void,
    error?: (error: unknown) => void,
    complete?: () => void,
  ): Subscription;
}

/** Creates an observable value, and the function that sets it. No method depends on `this`. */
export function cell<T>(
  first: T,
  clock: ClientClock,
  counted?: (subscribers: number) => void,
): readonly [Readable<T>, (next: T) => void] {
  let value = first;
  const listeners = new Set<() => void>();
  const readable = {
    getSnapshot: () => value,
    subscribe(given?: Observer<T> | ((value: T) => void)) {
      const listener = () => (typeof given === 'function' ? given(value) : given?.next?.(value));
      listeners.add(listener);
      counted?.(listeners.size);
      return {
        unsubscribe() {
          if (listeners.delete(listener)) counted?.(listeners.size);
        },
      };
    },
  };
  const set = (next: T) => {
    value = next;
    for (const listener of [...listeners]) {
      try {
        if (listeners.has(listener)) listener();
      } catch (error) {
        // As in XState, rethrow asynchronously, so that the other subscribers are still called.
        clock.setTimeout(() => {
          throw error;
        }, 0);
      }
    }
  };
  return [readable, set];
}
