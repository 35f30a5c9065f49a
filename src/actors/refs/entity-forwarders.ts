import { LRUCache } from 'lru-cache';
import type { EventObject } from 'xstate';
import type { ActorTable, LocalActor } from '../association/actor-table.ts';
import type { EntityRef } from './entity-ref.ts';

/** Each forwarder takes a few hundred bytes. Once one is evicted, references to it are dead. */
const MAX_FORWARDERS = 10_000;

/**
 * Assigns actor numbers to the entity references in messages. A node of a release without entities
 * takes such a reference for an actor of the sending node, which forwards its messages.
 */
export class EntityForwarders {
  readonly #table: ActorTable;
  /** Created on first use, because the cache allocates its full capacity at once. */
  #numbers: LRUCache<string, number> | undefined;

  constructor(table: ActorTable) {
    this.#table = table;
  }

  numberOf(ref: EntityRef): number {
    this.#numbers ??= new LRUCache({
      max: MAX_FORWARDERS,
      dispose: (number) => this.#table.delete(number),
    });
    const known = this.#numbers.get(ref.id);
    if (known !== undefined) return known;
    const number = this.#table.nextNumber();
    this.#table.set(number, forwarderTo(ref));
    this.#numbers.set(ref.id, number);
    return number;
  }
}

/** `isChild` refuses a remote `stop`: only eviction removes a forwarder. */
function forwarderTo(ref: EntityRef): LocalActor {
  return {
    isChild: true,
    receive: (event) => ref.send(event),
    receiveAsk: (event, replyTo) => {
      replyTo.hold(null);
      ref.ask(event as EventObject, { timeoutMs: replyTo.timeoutMs }).then(
        (answer) => replyTo.send(answer),
        (error) => replyTo.fail('failed', 'maybe', error),
      );
    },
    snapshot: () => null,
    stop: () => {},
  };
}
