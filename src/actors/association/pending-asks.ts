import { FIXED } from '../../limits.ts';

/** A pending request, without the details of its kind. */
export interface Waiting {
  readonly deadline: number;
  /** Removes the listener from the signal. Called when the request is settled. */
  detach: (() => void) | null;
}

export interface PendingAsk extends Waiting {
  readonly target: number;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
}

/** More than the asks of an association, service asks included: each pending ask has a slot. */
const SLOTS = 2 * FIXED.maxPendingAsks;
const MAX_ROUND = 2 ** 31 - 1;

/** `SLOTS` is a power of two. With numbers beyond 32 bits, `%` takes ten times as long. */
function slotOf(ask: number): number {
  return ask & (SLOTS - 1);
}

/** Part of the ask numbers. Associations share the rounds, so no answer fits a foreign ask. */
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
 * Values by the numbers of asks of one node, in slots. A `Map` would halve the rate of asks: V8
 * rebuilds its table as entries come and go, and the old tables keep answered asks alive.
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

  /** A copy of all entries. Skips empty slots by the keys: a peer may use only a high slot. */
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

  /** Returns the number of the ask. The slot and a new round make each number unique. */
  add(pending: TAsk): number {
    // Without a free slot, all slots up to the size are in use.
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

  /** The numbers of all asks, or of those that `isMeant` accepts. */
  all(isMeant: (pending: TAsk) => boolean = () => true): readonly number[] {
    const asks: number[] = [];
    this.visit((ask, pending) => {
      if (isMeant(pending)) asks.push(ask);
    });
    return asks;
  }
}
