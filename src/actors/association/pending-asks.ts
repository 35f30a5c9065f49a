import { FIXED } from '../../limits.ts';
import type { Precedence } from './actor-table.ts';

/** What all kinds of pending requests have in common. */
export interface Waiting {
  readonly deadline: number;
  /** Removes the listener from the signal. Called when the request is settled. */
  detach: (() => void) | null;
}

export interface PendingAsk extends Waiting {
  readonly target: number;
  /** Whether the reply may overtake the messages that wait for the thread. */
  readonly precedence?: Precedence;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
}

/**
 * The number of slots in the table. Each pending ask needs one, so this exceeds the most asks that
 * an association can have pending, including those to the system actor.
 */
const SLOTS = 2 * FIXED.maxPendingAsks;
const MAX_ROUND = 2 ** 31 - 1;

/**
 * Masks instead of using `%`, which is ten times slower beyond 32 bits. `SLOTS` is a power of 2.
 */
function slotOf(ask: number): number {
  return ask & (SLOTS - 1);
}

/**
 * A counter for the high bits of ask numbers. All associations share it, so that a late reply
 * cannot match an ask of another association.
 */
export class Rounds {
  #last: number;

  constructor(last = 0) {
    this.#last = last;
  }

  /** Never 0: ask number 0 means that no reply is expected. */
  next(): number {
    this.#last = (this.#last % MAX_ROUND) + 1;
    return this.#last;
  }
}

/**
 * A table of values by ask number, backed by arrays. A `Map` would halve the throughput of asks: V8
 * rebuilds its table as entries come and go, and the old tables keep settled asks alive.
 */
export class AskTable<T> {
  readonly #asks: number[] = [];
  readonly #values: (T | undefined)[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  set(ask: number, value: T): void {
    const slot = slotOf(ask);
    if (this.#values[slot] === undefined) this.#size += 1;
    this.#asks[slot] = ask;
    this.#values[slot] = value;
  }

  get(ask: number): T | undefined {
    const slot = slotOf(ask);
    return this.#asks[slot] === ask ? this.#values[slot] : undefined;
  }

  /** Removes a value. Undefined for an unknown number. */
  take(ask: number): T | undefined {
    const value = this.get(ask);
    if (value === undefined) return undefined;
    this.#values[slotOf(ask)] = undefined;
    this.#size -= 1;
    return value;
  }

  /** Visits the entries in the order of their slots. Quick when the slots are used from 0 on. */
  protected visit(see: (ask: number, value: T) => void): void {
    let left = this.#size;
    for (let slot = 0; left > 0 && slot < this.#values.length; slot += 1) {
      const value = this.#values[slot];
      if (value === undefined) continue;
      left -= 1;
      see(this.#asks[slot] ?? 0, value);
    }
  }

  /** Copies all entries. Iterates over the keys, because a peer may use only one very high slot. */
  entries(): readonly (readonly [ask: number, value: T])[] {
    return Object.keys(this.#values).flatMap((key) => {
      const value = this.#values[Number(key)];
      return value === undefined ? [] : [[this.#asks[Number(key)] ?? 0, value] as const];
    });
  }
}

/** Pending asks by number. */
export class PendingAsks<TAsk extends Waiting = PendingAsk> extends AskTable<TAsk> {
  readonly #free: number[] = [];
  readonly #rounds: Rounds;

  constructor(rounds: Rounds) {
    super();
    this.#rounds = rounds;
  }

  /**
   * Adds an ask, and returns its number. The low bits are its slot, and the high bits come from the
   * shared counter, which makes the number unique.
   */
  add(pending: TAsk): number {
    // If no slot was freed, the slots below `size` are all in use.
    const slot = this.#free.pop() ?? this.size;
    const ask = this.#rounds.next() * SLOTS + slot;
    this.set(ask, pending);
    return ask;
  }

  /** Removes an ask, since it is settled now. Undefined for an unknown number. */
  override take(ask: number): TAsk | undefined {
    const pending = super.take(ask);
    if (pending === undefined) return undefined;
    this.#free.push(slotOf(ask));
    pending.detach?.();
    return pending;
  }

  /** The asks with a deadline up to `now`, and the earliest deadline of the rest. */
  due(now: number): { readonly asks: readonly number[]; readonly earliest: number } {
    const asks: number[] = [];
    let earliest = Number.POSITIVE_INFINITY;
    this.visit((ask, { deadline }) => {
      if (deadline <= now) asks.push(ask);
      else if (deadline < earliest) earliest = deadline;
    });
    return { asks, earliest };
  }

  /**
   * The numbers of all asks, or of those that `isMeant` accepts. The oldest comes first, because
   * asks that fail together go to another actor in this order.
   */
  all(isMeant: (pending: TAsk) => boolean = () => true): readonly number[] {
    const asks: number[] = [];
    this.visit((ask, pending) => {
      if (isMeant(pending)) asks.push(ask);
    });
    return asks.sort((a, b) => a - b);
  }
}
