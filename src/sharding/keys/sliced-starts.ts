/**
 * Passes messages that have waited, as for the creation of their handler, to that handler in time
 * slices. They have left the node's line, and would otherwise run together without a pause.
 */
import { LANE } from '../../load/lanes.ts';
import { keepContext } from '../../system/no-context.ts';
import { Call } from '../requests/call.ts';
import type { HandlerContext } from '../requests/transport.ts';

export class SlicedStarts {
  /** The number of messages that wait for a slice. */
  #count = 0;

  /** Whether a message must go through `run`, although its handler is ready. */
  appliesTo(context: HandlerContext): boolean {
    return this.#count > 0 || (context instanceof Call && context.hasWaited);
  }

  run<T>(context: HandlerContext, start: () => T | PromiseLike<T>): T | PromiseLike<T> {
    if (!(context instanceof Call)) return start();
    const line = context.subscription?.line;
    if (!line || (this.#count === 0 && line.admits(LANE.messages))) return start();
    const inContext = keepContext();
    const startNow = () => {
      context.signal.throwIfAborted();
      return inContext(start);
    };
    this.#count += 1;
    return new Promise<T>((resolve) => {
      line.addHeld(() => {
        this.#count -= 1;
        resolve(Promise.try(startNow));
      });
    });
  }
}
