/**
 * Finds the permits for the steps of one store's entities on this node: shared ones for a
 * `limit()`, and local ones otherwise.
 */
import type { StepRules } from '../machine/attempts.ts';
import type { PermitClock } from '../machine/local-permits.ts';
import type { PermitSource } from '../machine/node-permits.ts';
import type { Permits } from '../machine/permits.ts';
import { type LimitHost, SharedPermits } from './shared-permits.ts';

export class StorePermits implements PermitSource {
  readonly #local: PermitSource;
  readonly #host: LimitHost;
  readonly #limits = new Map<string, SharedPermits>();

  /** `local` has the permits of `concurrency`, which counts across all stores of the node. */
  constructor(local: PermitSource, host: LimitHost) {
    this.#local = local;
    this.#host = host;
  }

  of(step: StepRules, name: string, clock: PermitClock): Permits {
    const { limit } = step;
    if (limit === undefined) return this.#local.of(step, name, clock);
    const permits = this.#limits.get(limit.name) ?? new SharedPermits(limit.name, this.#host);
    this.#limits.set(limit.name, permits);
    permits.use(limit);
    return permits;
  }

  /** Called when another node has seen that permits of the limit are free for this node. */
  notified(limit: string): void {
    this.#limits.get(limit)?.refresh();
  }

  /** Called when another node's writes to the ledger of the limit keep losing. */
  pauseWrites(limit: string, pauseMs: number): void {
    this.#limits.get(limit)?.pauseWrites(pauseMs);
  }

  /** The length of each queue, with the name of its limit. */
  get queues(): readonly (readonly [name: string, length: number])[] {
    return [...this.#limits].map(([name, { queued }]) => [name, queued]);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#limits.values()].map((permits) => permits.stop()));
  }
}
