/**
 * Keeps the shards that belong to a new node until the messages that this node has read have run.
 * Those may be input for the keys of such a shard, and their sender may be gone, so that they could
 * not be sent back.
 */
import { MOVES } from '../../../limits/moves.ts';
import type { WorkLine } from '../../../load/work-line.ts';
import type { Clock, Timer } from '../../../ports.ts';

interface KeepingHost {
  readonly clock: Clock;
  readonly line: WorkLine;
  /** Whether the states of machines move with the shards. */
  hasStates(): boolean;
  /** Lets the shard's requests run. Returns false if none has run here yet. */
  keepServing(shard: number): boolean;
  reassign(): void;
}

export class KeptShards {
  readonly #host: KeepingHost;
  #kept: ReadonlySet<number> = new Set();
  /** The present wait for the backlog. */
  #wait: { timer: Timer; isOver: boolean } | null = null;

  constructor(host: KeepingHost) {
    this.#host = host;
  }

  has(shard: number): boolean {
    return this.#kept.has(shard);
  }

  /** Returns `owned`, and those of `served` that have to stay for now. */
  toServe(owned: readonly number[], served: readonly number[]): readonly number[] {
    const { line, keepServing } = this.#host;
    const isOver = this.#wait?.isOver ?? !line.hasMessages;
    const leaving = isOver ? [] : [...new Set(served).difference(new Set(owned))];
    this.#kept = new Set(leaving.filter(keepServing));
    if (this.#kept.size === 0) {
      this.stop();
      return owned;
    }
    if (this.#wait === null) this.#awaitBacklog();
    return [...owned, ...this.#kept].sort((a, b) => a - b);
  }

  stop(): void {
    this.#host.clock.clearTimeout(this.#wait?.timer ?? null);
    this.#wait = null;
  }

  #awaitBacklog(): void {
    const { clock, line, hasStates, reassign } = this.#host;
    const end = () => {
      wait.isOver = true;
      reassign();
    };
    const wait = {
      timer: hasStates() ? clock.setTimeout(end, MOVES.maxKeptMs) : null,
      isOver: false,
    };
    this.#wait = wait;
    line.afterMessages(end);
  }
}
