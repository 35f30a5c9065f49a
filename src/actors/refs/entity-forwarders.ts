import { LRUCache } from 'lru-cache';
import type { EventObject } from 'xstate';
import type { ActorTable, LocalActor } from '../association/actor-table.ts';
import type { EntityRef } from './entity-ref.ts';

/** A few hundred bytes each. References of older nodes to entities beyond it lead to nothing. */
const MAX_FORWARDERS = 10_000;

/**
 * Numbers for entities in messages. Nodes of releases without entities take the reference for an
 * actor of the sending node, and the sending node passes their messages on.
 */
export class EntityForwarders {
  readonly #table: ActorTable;
  /** Reserves its whole room at once, so a node without entities has none. */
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

/** Only this node ends the actor, hence `isChild`. */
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
