/** The outside events (moves) that are still to happen in a run of `explore`. */
import type { Parties, TraceEntry } from './trace.ts';

/** One thing that happens outside the node, such as a click or the response to a call. */
export interface Move extends Parties {
  readonly type: TraceEntry['type'];
  /** The line in the trace. */
  readonly name: string;
  /** A name without keys and values, for the option `only`. Default: `name`. */
  readonly subject?: string;
  /** What distinguishes the move from others with its name, when states are compared. */
  readonly data?: unknown;
  /** The ways in which the move can go wrong, apart from being late. */
  faults?(): readonly string[];
  /** What the trace adds to the name at this moment. */
  remark?(): string;
  /** True once the move cannot have an effect, like the response to an aborted call. */
  isObsolete?(): boolean;
  /** Called when a fault delays the move. */
  readonly onDelay?: (() => void) | undefined;
  run(fault: string | undefined): unknown;
}

export class Agenda {
  /** Moves that happen in order, before any time passes. */
  next: Move[] = [];
  /** Delayed moves. They can happen at any moment, and at the latest when nothing else can. */
  late: Move[] = [];
  /** Moves that can happen at any moment, or never. */
  optional: Move[] = [];
  /** Moves with a condition. Each is added to `next` once its condition is true. */
  readonly waiting = new Map<Move, () => boolean>();

  remove(isDone: (move: Move) => boolean | undefined): void {
    for (const list of ['next', 'late', 'optional'] as const) {
      if (this[list].some(isDone)) this[list] = this[list].filter((move) => !isDone(move));
    }
  }

  /** Moves the waiting moves whose conditions hold to the end of `next`. */
  release(): void {
    for (const [move, isReady] of this.waiting) {
      if (!isReady()) continue;
      this.waiting.delete(move);
      this.next.push(move);
    }
  }

  get fingerprint(): unknown {
    const describe = (move: Move) => [move.name, move.data, move.faults?.().length];
    const lists = [this.next, this.late, this.optional, [...this.waiting.keys()]];
    return lists.map((moves) => moves.map(describe));
  }
}
