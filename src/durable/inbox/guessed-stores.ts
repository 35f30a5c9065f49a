/**
 * Keeps posts in order when a kind moves to another store. A process that knows only the name of a
 * kind has to guess its store, and keeps posting to the old store until a node announces the new
 * one. Those posts must be forwarded before this process posts to the new store.
 */
import { MessagesWaitError } from '../../errors/durable.ts';
import type { Routes } from '../routing/routes.ts';

export interface GuessHost {
  readonly routes: Pick<Routes, 'isServed' | 'isElsewhere'>;
  /**
   * Asks a node that serves the kind to fetch the kind's messages from the store with the id
   * `storeId`. Resolves to false if the node cannot do that, and rejects if no node has answered.
   */
  forward(kind: string, storeId: string): Promise<boolean>;
  troubled(kind: string, error: unknown): void;
}

interface Guess {
  readonly storeId: string;
  /**
   * True once the guess has turned out to be wrong, and a node has been asked to forward the posts.
   */
  isChecked: boolean;
}

export class GuessedStores {
  readonly #host: GuessHost;
  /**
   * For each kind, the store to which its last post was written. An entry is removed once a node
   * has forwarded the posts from that store.
   */
  readonly #guesses = new Map<string, Guess>();
  readonly #forwarding = new Map<string, Promise<void>>();

  constructor(host: GuessHost) {
    this.#host = host;
  }

  posted(kind: string, storeId: string): void {
    if (
      this.#guesses.get(kind)?.storeId !== storeId ||
      this.#host.routes.isElsewhere(kind, storeId)
    ) {
      this.#guesses.set(kind, { storeId, isChecked: false });
      this.announced();
    }
  }

  /**
   * Call this method when a node has announced its kinds and their stores. If posts have gone to
   * the wrong store, it asks a node to fetch them, and reports an error if that fails.
   */
  announced(): void {
    for (const [kind, guess] of this.#guesses) {
      if (guess.isChecked || !this.#isWrong(kind, guess)) continue;
      guess.isChecked = true;
      const report = (cause?: unknown) => {
        const why =
          'this node has posted them to a store that the kind does not use. Only a node that serves some kind from that store forwards them, and later posts may overtake them';
        this.#host.troubled(kind, new MessagesWaitError(kind, why, { cause }));
      };
      this.#host.forward(kind, guess.storeId).then((isDone) => isDone || report(), report);
    }
  }

  /**
   * If earlier posts of the kind went to the wrong store, returns a promise that resolves once they
   * have been forwarded. The next post must wait for it. Otherwise returns null.
   *
   * This asks a node again even if `announced` has done so, because the last post's transaction may
   * not have been committed at that time. The promise rejects if no node has answered, and the next
   * call then asks again.
   */
  forwarding(kind: string): Promise<void> | null {
    const guess = this.#guesses.get(kind);
    if (guess === undefined || !this.#isWrong(kind, guess)) return null;
    return this.#forwarding.getOrInsertComputed(kind, () => this.#forward(kind, guess));
  }

  async #forward(kind: string, guess: Guess): Promise<void> {
    await this.#host.forward(kind, guess.storeId).finally(() => this.#forwarding.delete(kind));
    if (this.#guesses.get(kind) === guess) this.#guesses.delete(kind);
  }

  #isWrong(kind: string, { storeId }: Guess): boolean {
    const { routes } = this.#host;
    return routes.isServed(kind) && routes.isElsewhere(kind, storeId);
  }
}
