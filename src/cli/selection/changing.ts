/** Instances that change while they are listed. */
import { ClusterError } from '../../errors.ts';

/**
 * So long a list follows the changes. That of entities goes to its end: a store lists quicker than
 * it writes, and its times are from the clocks of several machines.
 */
const FOLLOWS_MS = { actor: 2_000, entity: Number.POSITIVE_INFINITY };

interface Row {
  readonly key: string;
  readonly node: string | null;
  readonly since: number;
}

export class ChangingError extends ClusterError {
  readonly code = 'LIST_CHANGES';
  readonly hint = 'Run the command again, or list a single state by --state.';

  constructor(kind: string) {
    super(`instances of ${kind} change faster than they are listed, so some may be missing`);
  }
}

/**
 * Each change puts an instance at the end of its list. So the list of busy ones would never end,
 * and name them again and again.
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

  /** The rows of the next page that are worth a line. Null when the list should end. */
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
