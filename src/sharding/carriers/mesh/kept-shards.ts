/**
 * Keeps the shards that belong to a new node until the messages that this node has read have run.
 * Those may be input for the keys of such a shard, and their sender may be gone, so that they could
 * not be sent back. The node announces this, so that it still gets the requests, and the new node
 * waits.
 */
import type { WorkLine } from '../../../load/work-line.ts';

interface KeepingHost {
  readonly line: WorkLine;
  /** Lets the shard's requests run. Returns false if none has run here yet. */
  keepServing(shard: number): boolean;
  reassign(): void;
  announce(): void;
}

export class KeptShards {
  readonly #host: KeepingHost;
  #kept = new Set<number>();
  /** The present wait for the backlog. */
  #wait: { isOver: boolean } | null = null;

  constructor(host: KeepingHost) {
    this.#host = host;
  }

  get isKeeping(): boolean {
    return this.#wait !== null;
  }

  has(shard: number): boolean {
    return this.#kept.has(shard);
  }

  /** Returns `owned`, and those of `served` that have to stay for now. */
  toServe(owned: readonly number[], served: readonly number[]): readonly number[] {
    const { line, keepServing, announce } = this.#host;
    const isOver = this.#wait?.isOver ?? !line.hasMessages;
    const leaving = isOver ? [] : [...new Set(served).difference(new Set(owned))];
    this.#kept = new Set(leaving.filter(keepServing));
    if (this.#kept.size > 0 !== this.isKeeping) announce();
    if (this.#kept.size === 0) {
      this.#wait = null;
      return owned;
    }
    if (this.#wait === null) this.#awaitBacklog();
    return [...owned, ...this.#kept].sort((a, b) => a - b);
  }

  /** Forgets a shard that the node has given up regardless, as when its `Node` stops. */
  released(shard: number): void {
    if (this.#kept.delete(shard) && this.#kept.size === 0) this.#wait = null;
  }

  #awaitBacklog(): void {
    const wait = { isOver: false };
    this.#wait = wait;
    this.#host.line.afterMessages(() => {
      wait.isOver = true;
      this.#host.reassign();
    });
  }
}
