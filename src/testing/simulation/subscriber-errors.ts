/**
 * Catches the errors of RxJS subscribers in a simulation. RxJS throws them from a real timer, after
 * the simulated run has gone on, and has no public way to observe them at once. So this function
 * uses the hook that the `TestScheduler` of RxJS uses. No entry but `chartmesh/testing` loads it.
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
