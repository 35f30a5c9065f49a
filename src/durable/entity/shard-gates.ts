/** The attempt gates of this node's shards. The gates of a kind that is stopping stay closed. */
import type { Clock } from '../../ports.ts';
import { AttemptGate } from '../machine/attempt-gate.ts';

export class ShardGates {
  readonly #clock: Clock;
  /** By kind and shard. */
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

  /** The shard has another owner. */
  remove(kind: string, shard: number): void {
    this.#gates.get(kind)?.delete(shard);
  }

  /** The shard stays on this node after all. */
  reopen(kind: string, shard: number): void {
    if (!this.#stopping.has(kind)) this.#gates.get(kind)?.get(shard)?.open();
  }

  /** No attempt of the kind starts on this node until `start`. */
  stop(kind: string): void {
    this.#stopping.add(kind);
    for (const gate of this.#gates.get(kind)?.values() ?? []) gate.close();
  }

  /** The caller then reopens each of the kind's shards. */
  start(kind: string): void {
    this.#stopping.delete(kind);
  }
}
