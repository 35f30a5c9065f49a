/**
 * Holds one `AttemptGate` for each of this node's shards. The gate decides whether the shard's
 * steps may start new attempts. While a kind is stopping, none of its steps may.
 */
import type { Clock } from '../../ports.ts';
import { AttemptGate } from '../machine/attempt-gate.ts';

export class ShardGates {
  readonly #clock: Clock;
  readonly #gates = new Map<string, Map<number, AttemptGate>>();
  readonly #stopping = new Set<string>();
  readonly #requeue: (kind: string, shard: number) => void;
  /** The gates at which unloaded entities wait. */
  readonly #holdingSleepers = new WeakSet<AttemptGate>();

  /** `requeue` puts a shard's unloaded entities back into the queues for permits. */
  constructor(clock: Clock, requeue: (kind: string, shard: number) => void) {
    this.#clock = clock;
    this.#requeue = requeue;
  }

  of(kind: string, shard: number): AttemptGate {
    const gates = this.#gates.get(kind) ?? new Map<number, AttemptGate>();
    const known = gates.get(shard);
    if (known) return known;
    const gate = new AttemptGate(this.#clock);
    if (this.#stopping.has(kind)) gate.close();
    this.#gates.set(kind, gates.set(shard, gate));
    return gate;
  }

  /**
   * Records that unloaded entities of the shard have waiting steps that are not in the queues for
   * permits. If the shard is draining (about to move to another node), one callback waits at its
   * gate for all of them, and queues them again when attempts may start.
   */
  holdSleepers(kind: string, shard: number): void {
    const gate = this.#gates.get(kind)?.get(shard);
    if (!gate?.isDraining || this.#holdingSleepers.has(gate)) return;
    this.#holdingSleepers.add(gate);
    gate.wait(() => {
      this.#holdingSleepers.delete(gate);
      // If the gate has been reopened, the caller of `reopen` queues these entities itself.
      if (gate.isDraining) this.#requeue(kind, shard);
    });
  }

  /** Drops the `AttemptGate` of a shard that has moved to another node. */
  remove(kind: string, shard: number): void {
    this.#gates.get(kind)?.get(shard)?.stopTimer();
    this.#gates.get(kind)?.delete(shard);
  }

  /**
   * Lets the steps of a shard start attempts again, after the shard's move to another node was
   * cancelled. Does nothing while the kind is stopping.
   */
  reopen(kind: string, shard: number): void {
    if (!this.#stopping.has(kind)) this.#gates.get(kind)?.get(shard)?.open();
  }

  /** Keeps the kind's steps from starting new attempts on this node, until `start` is called. */
  stop(kind: string): void {
    this.#stopping.add(kind);
    for (const gate of this.#gates.get(kind)?.values() ?? []) gate.close();
  }

  /** Undoes `stop`. The caller must then call `reopen` for each of the kind's shards. */
  start(kind: string): void {
    this.#stopping.delete(kind);
  }
}
