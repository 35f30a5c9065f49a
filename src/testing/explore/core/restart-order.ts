/**
 * After a restart, an entity resumes its step or its overdue delay while other entities already
 * send it messages. Either may come first on a real node, so the search tries both orders, without
 * counting a fault.
 */
import type { SentRow, WriteRequest } from '../../../durable/store/entity-store.ts';
import type { Alternative, Choices } from './choices.ts';
import { entryOf, type TraceEntry } from './trace.ts';

/**
 * Returns true if the entity `kind/key` is held back after a restart, until all entities that are
 * not held back are idle.
 */
export type Hold = (id: string) => boolean;

interface Order extends Alternative {
  readonly id: string;
  readonly isFirst: boolean;
}

export interface RestartHost {
  readonly choices: Choices;
  readonly trace: TraceEntry[];
  normalize(text: string): string;
}

export class Restarts {
  readonly #host: RestartHost;
  /** Adds orders to the search. Null unless a restart is under way. */
  #fork: ((isWanted: (order: Order) => boolean) => void) | null = null;

  constructor(host: RestartHost) {
    this.#host = host;
  }

  /**
   * Chooses the order of a restart. `due` lists the entities that have work to resume. A result of
   * null leaves the order to the node.
   */
  begin(due: readonly string[]): Hold | null {
    const { choices, trace, normalize } = this.#host;
    const orders = due.flatMap((id) =>
      [true, false].map((isFirst) => {
        const name = `${normalize(id)} resumes ${isFirst ? 'before' : 'after'} the other entities`;
        return { id, isFirst, name, label: name, cost: null };
      }),
    );
    const { chosen, fork } = choices.offer(orders.sort((a, b) => (a.name < b.name ? -1 : 1)));
    this.#fork = fork;
    if (chosen === undefined) return null;
    trace.push(entryOf('note', chosen.name, { from: normalize(chosen.id) }));
    return (id) => (chosen.isFirst ? id !== chosen.id : id === chosen.id);
  }

  /**
   * Adds both orders to the search for each resuming entity that gets one of these messages. An
   * entity that gets no message has no race, and so needs no further runs.
   */
  noteMessages(sender: WriteRequest, rows: readonly SentRow[]): void {
    for (const { kind, key } of rows) {
      if (kind === sender.kind && key === sender.key) continue;
      this.#fork?.(({ id }) => id === `${kind}/${key}`);
    }
  }

  /** Marks the end of the restart. Call it when the node is idle. */
  end(): void {
    this.#fork = null;
  }
}
