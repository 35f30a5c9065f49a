/** Reports backpressure: the nodes whose outbox is filling up. */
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

  /** Subscribes to the outbox of a node. The callback moves along when a link is replaced. */
  watch({ nodeId, outbox }: Association): void {
    if (outbox) outbox.onBusy = (busy) => this.#set(nodeId, busy);
  }

  /** Unsubscribes from a closed outbox, and clears the node's busy flag. */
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
