/** Messages for other entities, which the record holds until the receivers have stored them. */

import { BriefMap } from '../containers/brief-map.ts';
import type { StoredMessage } from '../record/entity-record.ts';

export interface OutboxHost {
  /**
   * Resolves with the answer when the receiver has stored the message. Rejects when the receiver
   * refuses it for good. `isRepeated`: an earlier execution may have sent the message, too.
   */
  deliver(message: StoredMessage, isRepeated: boolean): Promise<unknown>;
}

export type Delivery = { readonly value: unknown } | { readonly error: unknown };

export class Outbox {
  readonly #host: OutboxHost;
  readonly #done: (message: StoredMessage, result: Delivery) => void;
  readonly #messages = new BriefMap<string, StoredMessage>();

  constructor(host: OutboxHost, done: (message: StoredMessage, result: Delivery) => void) {
    this.#host = host;
    this.#done = done;
  }

  get all(): readonly StoredMessage[] {
    return this.#messages.values();
  }

  get isEmpty(): boolean {
    return this.#messages.size === 0;
  }

  /** For the next record; `deliver` sends the message when that is stored. */
  add(message: StoredMessage): void {
    this.#messages.set(message.key, message);
  }

  deliver(message: StoredMessage, isRepeated: boolean): void {
    const done = (result: Delivery) => {
      if (this.#messages.delete(message.key)) this.#done(message, result);
    };
    this.#host.deliver(message, isRepeated).then(
      (value) => done({ value }),
      (error) => done({ error }),
    );
  }
}
