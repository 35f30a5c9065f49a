/** Reports the asks that an overload has refused: as a warning, as a metric, and to tools. */
import { OVERLOAD_ADVICE, type RefusedAsks } from '../../inspect/diagnosis.ts';
import { RecentCount } from '../../inspect/recent-count.ts';
import { RECENT_MINUTES } from '../../inspect/service-reports.ts';
import type { DataPlaneHost } from '../../node/session/data-plane.ts';

const RECENT_MS = RECENT_MINUTES * 60_000;

export class OverloadReports {
  readonly #host: Pick<DataPlaneHost, 'ports' | 'warn'>;
  readonly #refusals: RecentCount;
  #latest = '';
  #refusedAt = Number.NEGATIVE_INFINITY;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(host: Pick<DataPlaneHost, 'ports' | 'warn'>) {
    this.#host = host;
    this.#refusals = new RecentCount(host.ports.clock);
  }

  /** Counts a refusal, and warns once in `RECENT_MINUTES`. `receiver` is a noun phrase. */
  refused(receiver: string): void {
    const { clock, counters } = this.#host.ports;
    counters.add('asks.refused');
    this.#refusals.add();
    this.#latest = receiver;
    this.#refusedAt = clock.now();
    if (this.#refusedAt - this.#warnedAt < RECENT_MS) return;
    this.#warnedAt = this.#refusedAt;
    const message = `this node gets more asks than it can answer, so it refuses those that cannot start soon, such as one to ${receiver}. ${OVERLOAD_ADVICE}`;
    // A listener may stop the node, which must not happen while a receiver changes its queue.
    clock.endOfTurn(() => this.#host.warn([{ code: 'CHARTMESH_NODE_OVERLOADED', message }]));
  }

  /** Undefined unless an ask was refused within `RECENT_MINUTES`. */
  get summary(): RefusedAsks | undefined {
    const agoMs = Math.round(this.#host.ports.clock.now() - this.#refusedAt);
    if (agoMs >= RECENT_MS) return undefined;
    return { count: this.#refusals.sum, latest: this.#latest, agoMs };
  }
}
