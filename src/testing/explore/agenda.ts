/** What the world outside the node has yet to do in a run. */

/** One thing that happens outside the node, such as a click or the response to a call. */
export interface Move {
  /** The line in the trace. */
  readonly name: string;
  /** What distinguishes the move from others with its name, when states are compared. */
  readonly data?: unknown;
  /** The ways in which the move can go wrong, apart from being late. */
  faults?(): readonly string[];
  /** True once the move cannot have an effect, like the response to an aborted call. */
  isObsolete?(): boolean;
  run(fault: string | undefined): unknown;
}

export class Agenda {
  /** These happen in order, before any time passes. */
  next: Move[] = [];
  /** These happen at any moment, and at the latest when nothing else can. */
  late: Move[] = [];
  /** These happen at any moment, or never. */
  optional: Move[] = [];

  remove(isDone: (move: Move) => boolean | undefined): void {
    for (const list of ['next', 'late', 'optional'] as const) {
      this[list] = this[list].filter((move) => !isDone(move));
    }
  }

  get fingerprint(): unknown {
    const describe = (move: Move) => [move.name, move.data, move.faults?.().length];
    return [this.next, this.late, this.optional].map((moves) => moves.map(describe));
  }
}
