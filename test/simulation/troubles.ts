/**
 * One entry in the log of injected faults, which is kept by target and time. The checks accept a
 * failure that a node reports only if a logged fault explains it.
 */
interface Spell {
  readonly cause: string;
  readonly fromMs: number;
  toMs: number;
}

export interface Share {
  readonly lastedMs: number;
  readonly longestMs: number;
  readonly count: number;
}

export class Troubles {
  readonly #spells = new Map<string, Spell[]>();

  begin(whom: string, cause: string, atMs: number): void {
    if (this.since(whom, cause) !== null) return;
    const spells = this.#spells.get(whom) ?? [];
    this.#spells.set(whom, spells);
    spells.push({ cause, fromMs: atMs, toMs: Number.POSITIVE_INFINITY });
  }

  end(whom: string, cause: string, atMs: number): void {
    for (const spell of this.#spells.get(whom) ?? []) {
      if (spell.cause === cause && spell.toMs === Number.POSITIVE_INFINITY) spell.toMs = atMs;
    }
  }

  /** Records an instantaneous fault. */
  touch(whom: string, cause: string, atMs: number): void {
    this.begin(whom, cause, atMs);
    this.end(whom, cause, atMs);
  }

  endAll(atMs: number): void {
    for (const spells of this.#spells.values()) {
      for (const spell of spells) spell.toMs = Math.min(spell.toMs, atMs);
    }
  }

  /** When the ongoing fault began; null when there is none. */
  since(whom: string, cause: string): number | null {
    const isOpen = ({ cause: known, toMs }: Spell) =>
      known === cause && toMs === Number.POSITIVE_INFINITY;
    return this.#spells.get(whom)?.find(isOpen)?.fromMs ?? null;
  }

  /** Whether there was any fault in that interval, ignoring the causes in `except`. */
  touched(whom: string, fromMs: number, toMs: number, ...except: readonly string[]): boolean {
    const spells = this.#spells.get(whom);
    if (!spells) return false;
    return spells.some(
      (spell) =>
        spell.fromMs <= toMs &&
        spell.toMs >= fromMs &&
        !except.some((cause) => spell.cause.startsWith(cause)),
    );
  }

  /** Whether any target had a fault in that interval. */
  areAny(fromMs: number, toMs: number): boolean {
    return [...this.#spells.keys()].some((whom) => this.touched(whom, fromMs, toMs));
  }

  /** How much of that interval the fault lasted, and in how many episodes. */
  within(whom: string, cause: string, fromMs: number, toMs: number): Share {
    let lastedMs = 0;
    let longestMs = 0;
    let count = 0;
    for (const spell of this.#spells.get(whom) ?? []) {
      if (spell.cause !== cause) continue;
      const overlapMs = Math.min(spell.toMs, toMs) - Math.max(spell.fromMs, fromMs);
      if (overlapMs < 0) continue;
      lastedMs += overlapMs;
      longestMs = Math.max(longestMs, overlapMs);
      count += 1;
    }
    return { lastedMs, longestMs, count };
  }
}

/** The key under which faults between two nodes are logged, for both directions. */
export function pair(a: number, b: number): string {
  return `${Math.min(a, b)}-${Math.max(a, b)}`;
}

export function node(index: number): string {
  return `${index}`;
}

/**
 * The keys under which faults are logged for the whole store, and for the connection of one node to
 * it.
 */
export const STORE = 'store';
export const wayToStore = (index: number) => `${STORE} ${index}`;
