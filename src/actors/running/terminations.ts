/** Tracks the `terminate` functions of this node's servers, so that a stop can await them. */
import { isThenable } from '../../codec/realm.ts';

/** A running server that has a `terminate` function. */
export interface Terminable {
  /**
   * Refuses further messages, and calls `terminate`: after the queued messages or, with `isLate`,
   * at once. Returns whether that has failed a running ask.
   */
  shutDown(isLate: boolean): boolean;
}

export class Terminations {
  /** The asks in progress that have failed because of `shutDownAll`. */
  failedAsks = 0;
  /** For each node, its sent messages that have arrived after that call, and are dead letters. */
  readonly lateSends = new Map<string, number>();
  /** The servers whose `terminate` has not been called yet, or has not finished. */
  readonly #unfinished = new Set<Terminable>();
  /** The server whose `terminate` is on the call stack. */
  #calling: Terminable | null = null;
  #isShutDown = false;

  get size(): number {
    return this.#unfinished.size;
  }

  add(server: Terminable): void {
    // A server that starts after the shutdown ends with the node, and must not hold up the stop.
    if (!this.#isShutDown) this.#unfinished.add(server);
  }

  /** Calls a server's `terminate`, and forgets the server when that has finished or thrown. */
  run(server: Terminable, terminate: () => unknown): unknown {
    const forget = () => void this.#unfinished.delete(server);
    const outer = this.#calling;
    this.#calling = server;
    let result: unknown;
    try {
      result = terminate();
    } finally {
      this.#calling = outer;
      if (!isThenable(result)) forget();
    }
    if (!isThenable(result)) return result;
    const finished = Promise.resolve(result);
    finished.then(forget, forget);
    return finished;
  }

  /**
   * Stops waiting for the `terminate` function that is on the call stack, if any. That function is
   * calling the node's `stop`. If it awaited the result, each would wait for the other until the
   * time limit of the stop.
   */
  forgetCaller(): void {
    if (this.#calling) this.#unfinished.delete(this.#calling);
  }

  shutDownAll(isLate: boolean): void {
    this.#isShutDown = true;
    for (const server of [...this.#unfinished]) if (server.shutDown(isLate)) this.failedAsks += 1;
  }
}
