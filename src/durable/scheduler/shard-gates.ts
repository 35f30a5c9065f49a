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

  constructor(clock: Clock) {
    this.#clock = clock;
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

  /** Drops the `AttemptGate` of a shard that has moved to another node. */
  remove(kind: string, shard: number): void {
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
