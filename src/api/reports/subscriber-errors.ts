/**
 * Catches the errors of RxJS subscribers. RxJS throws these errors from a real timer, out of reach
 * for a simulation. This function reports the errors at once, by a hook from the tests of RxJS.
 */
import { timeoutProvider } from 'rxjs/internal/scheduler/timeoutProvider';

/** The hook is global, and other code uses RxJS, too. So `run` must be synchronous. */
export function catchingSubscribers<T>(failed: (error: unknown) => void, run: () => T): T {
  const { delegate } = timeoutProvider;
  timeoutProvider.delegate = {
    // `report` throws the error, or calls `config.onUnhandledError` if the user has set one.
    setTimeout: (report) => {
      try {
        report();
      } catch (error) {
        failed(error);
      }
      return 0;
    },
    clearTimeout: () => {},
  };
  try {
    return run();
  } finally {
    timeoutProvider.delegate = delegate;
  }
}
