/**
 * Keeps a list finite and free of repetitions when instances change their state while they are
 * being listed.
 */
import { ClusterError } from '../../errors.ts';

/**
 * How long a list continues once it has reached instances that changed after it began. A list of
 * entities has no limit, because a store lists faster than it writes, and its timestamps come from
 * the clocks of several hosts.
 */
const FOLLOWS_MS = { actor: 2_000, entity: Number.POSITIVE_INFINITY };

interface Row {
  readonly key: string;
  readonly node: string | null;
  readonly since: number;
}

export class ChangingError extends ClusterError {
  readonly code = 'LIST_CHANGES';
  readonly hint = 'Run the command again, or list a single state with --state.';

  constructor(kind: string) {
    super(`instances of ${kind} change faster than they are listed, so some may be missing`);
  }
}

/**
 * Lists are sorted by the time of the last state change, so each change moves an instance to the
 * end. Without this class, a list of busy instances would repeat them forever.
 */
export class Changing {
  readonly #beganAt: number;
  readonly #followsMs: number;
  #endsAt = Number.POSITIVE_INFINITY;
  readonly #known = new Set<string>();

  constructor(type: keyof typeof FOLLOWS_MS, beganAt: number) {
    this.#beganAt = beganAt;
    this.#followsMs = FOLLOWS_MS[type];
  }

  /** Returns the rows of the next page that should be printed, or null when the list should end. */
  pick<T extends Row>(rows: readonly T[], now: number): readonly T[] | null {
    if ((rows[0]?.since ?? 0) > this.#endsAt) return null;
    if ((rows.at(-1)?.since ?? 0) > this.#beganAt) {
      this.#endsAt = Math.min(this.#endsAt, now + this.#followsMs);
    }
    return rows.filter(({ key, node, since }) => {
      if (since <= this.#beganAt) return true;
      const id = `${node} ${key}`;
      const isNew = !this.#known.has(id);
      this.#known.add(id);
      return isNew;
    });
  }
}
