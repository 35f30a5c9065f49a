/** Monitors of this node for actors on any node. */
import { ActorLimitError } from '../../errors/actors.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Association } from '../association/association.ts';
import {
  NodePart,
  type PartHost,
  type SendHandlers,
  type ServicePart,
} from '../association/service.ts';
import { type MonitorHandler, readDownReason } from './down.ts';

interface OutgoingMonitor {
  readonly actor: number;
  readonly handler: MonitorHandler;
  /** The monitor counts for this node. For a link, another node may have asked. */
  readonly payer: NodeId;
}

type Host = Pick<PartHost, 'self' | 'ports' | 'limits' | 'retryQueue'>;

export class OutgoingMonitors extends NodePart<Host> implements ServicePart {
  readonly #monitors = new Map<Association, Map<number, OutgoingMonitor>>();
  /** By payer: `maxMonitors` holds for each, so that no node uses up the room of another. */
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
      this.#count(monitor.payer, -1);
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
   * Returns a function to end the monitor and its calls. `payer` is the node behind the request.
   *
   * @throws ActorLimitError, OverloadedError
   */
  monitor(
    association: Association,
    actor: number,
    handler: MonitorHandler,
    payer: NodeId = this.node.self.id,
  ): () => void {
    const { self, limits, retryQueue } = this.node;
    if (association.isClosed) {
      const monitors = new Map([[0, { actor, handler, payer }]]);
      this.#reportNodeDown(monitors);
      return () => monitors.delete(0);
    }
    // The peer still counts monitors whose `unwatch` waits in the queue.
    const size = this.#sizes.get(payer) ?? 0;
    if (size + retryQueue.count(association) >= limits.maxMonitors)
      throw new ActorLimitError(self.id, 'maxMonitors');
    this.#lastToken += 1;
    const token = this.#lastToken;
    association.sendToService(['watch', token, actor]);
    const monitors = this.#monitors.get(association) ?? new Map<number, OutgoingMonitor>();
    this.#monitors.set(association, monitors.set(token, { actor, handler, payer }));
    this.#count(payer, 1);
    return () => {
      if (!monitors.delete(token) || association.isClosed) return;
      this.#count(payer, -1);
      retryQueue.sendToService(association, ['unwatch', token]);
    };
  }

  /**
   * The peer ignores known monitors, reports their ends again, and removes monitors not repeated.
   * New monitors may overtake these messages, and are recognised by their higher tokens.
   */
  resync(association: Association): void {
    const monitors = this.#monitors.get(association) ?? new Map<number, OutgoingMonitor>();
    const { retryQueue } = this.node;
    retryQueue.sendToService(association, ['watches.anew', this.#lastToken]);
    for (const [token, { actor }] of monitors)
      retryQueue.sendToService(association, ['watch', token, actor]);
    retryQueue.sendToService(association, ['watches.end', monitors.size]);
  }

  needs(association: Association): boolean {
    return (this.#monitors.get(association)?.size ?? 0) > 0;
  }

  lost(association: Association): void {
    const monitors = this.#monitors.get(association);
    this.#monitors.delete(association);
    if (!monitors) return;
    for (const { payer } of monitors.values()) this.#count(payer, -1);
    this.#reportNodeDown(monitors);
  }

  /** When this node stops, every monitored actor counts as lost with its node. */
  stopped(): void {
    for (const association of [...this.#monitors.keys()]) this.lost(association);
  }

  /** Called at the end of the turn: user code must not run while an association is closing. */
  #reportNodeDown(monitors: ReadonlyMap<number, OutgoingMonitor>): void {
    if (monitors.size === 0) return;
    this.node.ports.clock.endOfTurn(() => {
      for (const { handler } of monitors.values()) handler.down('node_down');
    });
  }

  #count(payer: NodeId, by: 1 | -1): void {
    const size = (this.#sizes.get(payer) ?? 0) + by;
    if (size > 0) this.#sizes.set(payer, size);
    else this.#sizes.delete(payer);
  }
}
