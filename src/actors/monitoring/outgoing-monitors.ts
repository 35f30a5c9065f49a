/** Monitors of this node for actors on any node. */
import { ActorLimitError } from '../../errors/actors.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import type { Association } from '../association/association.ts';
import {
  NodePart,
  type PartHost,
  type SendHandlers,
  type SystemPart,
} from '../association/system.ts';
import { type MonitorHandler, readDownReason } from './down.ts';

interface OutgoingMonitor {
  readonly actor: number;
  readonly handler: MonitorHandler;
  /** The node whose `maxMonitors` this monitor counts against. For a link it may be a peer. */
  readonly requester: NodeId;
}

type Host = Pick<PartHost, 'self' | 'ports' | 'limits' | 'retryQueue'>;

export class OutgoingMonitors extends NodePart<Host> implements SystemPart {
  readonly #monitors = new Map<Association, Map<number, OutgoingMonitor>>();
  /** Monitors by requester. The limit applies to each, so no node can use up another's share. */
  readonly #sizes = new Map<NodeId, number>();
  #lastToken = 0;

  readonly sends = {
    restarting: ([token, error], association) => {
      if (typeof token === 'number')
        this.#monitors.get(association)?.get(token)?.handler.restarting?.(error);
    },
    down: ([token, reason, detail], association) => {
      if (typeof token !== 'number') return;
      const monitors = this.#monitors.get(association);
      const monitor = monitors?.get(token);
      if (!monitors || !monitor) return;
      monitors.delete(token);
      this.#count(monitor.requester, -1);
      const { handler } = monitor;
      if (reason === 'full')
        handler.down('error', new ActorLimitError(association.nodeId, 'maxMonitors'));
      else handler.down(readDownReason(reason), detail);
    },
  } satisfies SendHandlers;

  get size(): number {
    return [...this.#sizes.values()].reduce((sum, size) => sum + size, 0);
  }

  /**
   * Monitors an actor on behalf of `requester`. Returns a function that ends the monitor.
   *
   * @throws ActorLimitError, OverloadedError
   */
  monitor(
    association: Association,
    actor: number,
    handler: MonitorHandler,
    requester: NodeId = this.node.self.id,
  ): () => void {
    const { self, limits, retryQueue } = this.node;
    if (association.isClosed) {
      const monitors = new Map([[0, { actor, handler, requester }]]);
      this.#reportNodeDown(monitors);
      return () => monitors.delete(0);
    }
    // The peer still counts monitors whose `unwatch` waits in the queue.
    const size = this.#sizes.get(requester) ?? 0;
    if (size + retryQueue.count(association) >= limits.maxMonitors)
      throw new ActorLimitError(self.id, 'maxMonitors');
    this.#lastToken += 1;
    const token = this.#lastToken;
    association.sendToSystem(['watch', token, actor]);
    const monitors = this.#monitors.get(association) ?? new Map<number, OutgoingMonitor>();
    this.#monitors.set(association, monitors.set(token, { actor, handler, requester }));
    this.#count(requester, 1);
    return () => {
      if (!monitors.delete(token) || association.isClosed) return;
      this.#count(requester, -1);
      retryQueue.sendToSystem(association, ['unwatch', token]);
    };
  }

  /**
   * Resends all monitors. The peer ignores those it knows, reports again those whose actor has
   * ended, and removes those that were not resent. New monitors may overtake these messages, and
   * are recognised by their higher tokens.
   */
  resync(association: Association): void {
    const monitors = this.#monitors.get(association) ?? new Map<number, OutgoingMonitor>();
    const { retryQueue } = this.node;
    retryQueue.sendToSystem(association, ['watches.anew', this.#lastToken]);
    for (const [token, { actor }] of monitors)
      retryQueue.sendToSystem(association, ['watch', token, actor]);
    retryQueue.sendToSystem(association, ['watches.end', monitors.size]);
  }

  needs(association: Association): boolean {
    return (this.#monitors.get(association)?.size ?? 0) > 0;
  }

  lost(association: Association): void {
    const monitors = this.#monitors.get(association);
    this.#monitors.delete(association);
    if (!monitors) return;
    for (const { requester } of monitors.values()) this.#count(requester, -1);
    this.#reportNodeDown(monitors);
  }

  /** When this node stops, every monitored actor counts as lost with its node. */
  stopped(): void {
    for (const association of [...this.#monitors.keys()]) this.lost(association);
  }

  /** Reports at the end of the tick, since user code must not run while an association closes. */
  #reportNodeDown(monitors: ReadonlyMap<number, OutgoingMonitor>): void {
    if (monitors.size === 0) return;
    this.node.ports.clock.endOfTurn(() => {
      for (const { handler } of monitors.values())
        runWithoutContext(() => handler.down('node_down'));
    });
  }

  #count(requester: NodeId, by: 1 | -1): void {
    const size = (this.#sizes.get(requester) ?? 0) + by;
    if (size > 0) this.#sizes.set(requester, size);
    else this.#sizes.delete(requester);
  }
}
