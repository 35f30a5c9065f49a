/**
 * Keeps posts in order when a kind leaves the store to which this process has posted them. A
 * process that knows only the name of a kind has to guess its store, and keeps posting to the old
 * one until a node announces the new one.
 */
import { MessagesWaitError } from '../../errors/durable.ts';
import type { Routes } from '../routing/routes.ts';

export interface GuessHost {
  readonly routes: Pick<Routes, 'isServed' | 'isElsewhere'>;
  /**
   * Asks a node of the kind to fetch its messages from that store. Resolves to false if the node
   * cannot, and rejects if no node has answered.
   */
  forward(kind: string, storeId: string): Promise<boolean>;
  troubled(kind: string, error: unknown): void;
}

interface Guess {
  readonly storeId: string;
  /** A node has been asked to forward the posts, when the guess proved to be wrong. */
  isChecked: boolean;
}

export class GuessedStores {
  readonly #host: GuessHost;
  /** The store of the last post of each kind, until a node has forwarded it from there. */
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

  /** Call it when a node has announced its kinds. Reports posts that no node can fetch. */
  announced(): void {
    for (const [kind, guess] of this.#guesses) {
      if (guess.isChecked || !this.#isWrong(kind, guess)) continue;
      guess.isChecked = true;
      const report = (cause?: unknown) => {
        const why =
          'this node has posted them to another store than that of the kind. Only a node that serves from there passes them on, and later posts may overtake them';
        this.#host.troubled(kind, new MessagesWaitError(kind, why, { cause }));
      };
      this.#host.forward(kind, guess.storeId).then((isDone) => isDone || report(), report);
    }
  }

  /**
   * What the next post of the kind must wait for; null if nothing. The node is asked once more,
   * because the transaction of the last post may have been open at the announcement. Rejects if no
   * node has answered, and the next call then asks again.
   */
  forwarding(kind: string): Promise<void> | null {
    const guess = this.#guesses.get(kind);
    if (guess === undefined || !this.#isWrong(kind, guess)) return null;
    const forwarding = this.#forwarding.get(kind) ?? this.#forward(kind, guess);
    this.#forwarding.set(kind, forwarding);
    return forwarding;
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
