/**
 * The subscribers of all topics of a Cluster object. They outlive the runs of its node, and are
 * called only while it is running, so that they can always publish and query the cluster.
 */
import type { Observable } from 'rxjs';
import { TOPICS } from '../../limits/topics.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { ClusterStatus } from '../../membership/node-info.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import { Listeners } from '../association/listeners.ts';
import { eventsOf } from '../refs/observe.ts';

type HeldMessage = readonly [name: unknown, message: unknown, from: NodeId];

export class TopicSubscribers {
  readonly #byName = new Map<unknown, Listeners<unknown>>();
  readonly #gaps = new Listeners<NodeId>();
  readonly gaps$: Observable<NodeId> = eventsOf((listener) => this.#gaps.add(listener));
  readonly #heldMessages: HeldMessage[] = [];
  readonly #heldGaps = new Set<NodeId>();
  #status: ClusterStatus = 'stopped';

  messagesOf(name: string): Observable<unknown> {
    return eventsOf((listener) => {
      const messages = this.#byName.getOrInsertComputed(name, () => new Listeners());
      const remove = messages.add(listener);
      return () => {
        remove();
        if (messages.size === 0) this.#byName.delete(name);
      };
    });
  }

  has(name: unknown): boolean {
    return this.#byName.has(name);
  }

  deliver(name: unknown, message: unknown, from: NodeId): void {
    const messages = this.#byName.get(name);
    if (messages === undefined) return;
    if (this.#status === 'running') return messages.notify(message);
    const hasRoom = this.#heldMessages.length < TOPICS.maxHeldMessages;
    if (this.#status === 'starting' && hasRoom) this.#heldMessages.push([name, message, from]);
    else this.gap(from);
  }

  gap(from: NodeId): void {
    if (this.#status === 'running') this.#gaps.notify(from);
    else if (this.#gaps.size > 0) this.#heldGaps.add(from);
  }

  /**
   * Delivers the messages and gaps that were buffered while the node was not running. If the start
   * has failed, the buffered messages become gaps.
   */
  statusChanged(status: ClusterStatus): void {
    this.#status = status;
    for (const held of this.#heldMessages.splice(0)) runWithoutContext(() => this.deliver(...held));
    const gaps = [...this.#heldGaps];
    this.#heldGaps.clear();
    for (const from of gaps) runWithoutContext(() => this.gap(from));
  }
}
