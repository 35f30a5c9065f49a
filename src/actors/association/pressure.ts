/** Reports which nodes do not keep up with their messages. */
import type { NodeId } from '../../membership/node-id.ts';
import type { Outbox } from '../../node/session/outbox.ts';
import type { Association } from './association.ts';
import type { Listeners } from './listeners.ts';

export interface NodeBusy {
  readonly nodeId: NodeId;
  readonly busy: boolean;
}

export class Pressure {
  /** The nodes that were reported as busy. */
  readonly busy = new Set<NodeId>();
  readonly #changes: Listeners<NodeBusy>;

  /** `changes` is notified of each change. */
  constructor(changes: Listeners<NodeBusy>) {
    this.#changes = changes;
  }

  /** Follows the outbox of a node. An outbox that takes over reports in its place. */
  watch({ nodeId, outbox }: Association): void {
    if (outbox) outbox.onBusy = (busy) => this.#set(nodeId, busy);
  }

  /** The node gets no more messages. */
  end(nodeId: NodeId, outbox: Outbox): void {
    outbox.onBusy = null;
    this.#set(nodeId, false);
  }

  #set(nodeId: NodeId, busy: boolean): void {
    if (busy === this.busy.has(nodeId)) return;
    if (busy) this.busy.add(nodeId);
    else this.busy.delete(nodeId);
    this.#changes.notify({ nodeId, busy });
  }
}
