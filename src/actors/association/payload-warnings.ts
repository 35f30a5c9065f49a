/** Warns of replies that were dropped. */
import { FIXED } from '../../limits.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { DataPlaneHost } from '../../node/session/data-plane.ts';

type WarningHost = Pick<DataPlaneHost, 'limits' | 'ports' | 'warn'>;

export class PayloadWarnings {
  readonly #host: WarningHost;
  /** The methods and actors whose dropped replies were reported since `#droppedSince`. */
  readonly #dropped = new Set<string>();
  #droppedSince = Number.NEGATIVE_INFINITY;

  constructor(host: WarningHost) {
    this.#host = host;
  }

  /** Warns once in `reportIntervalMs` for each source, which is a method or an actor. */
  replyDropped(source: string, caller: NodeId): void {
    const { limits, ports } = this.#host;
    const now = ports.clock.now();
    if (now - this.#droppedSince >= limits.reportIntervalMs) {
      this.#dropped.clear();
      this.#droppedSince = now;
    }
    if (this.#dropped.has(source) || this.#dropped.size >= FIXED.maxDropWarnings) return;
    this.#dropped.add(source);
    this.#warn(
      'CHARTMESH_REPLY_DROPPED',
      `a reply of ${source} was dropped after its call had run, because the send queue to ` +
        `${caller} has reached \`limits.maxDataQueueBytes\` (${limits.maxDataQueueBytes} bytes). ` +
        'Request less data at once, or raise that limit',
    );
  }

  /** Waits for the end of the tick, because a listener may send a message or stop the node. */
  #warn(code: string, message: string): void {
    this.#host.ports.clock.endOfTurn(() => this.#host.warn([{ code, message }]));
  }
}
