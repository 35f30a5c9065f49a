/**
 * Finds many strings in a text at once, in time proportional to the text plus the strings. This is
 * the algorithm of Aho and Corasick.
 *
 * A state is a prefix of one of the strings. The strings are stored one after another, and the
 * number of a state is the index after its prefix. So most transitions lead to the next number, and
 * only those at which two strings diverge need a map.
 */

/** The state of the empty prefix. As the result of a lookup, it means that nothing was found. */
const START = 0;
const UNKNOWN = -1;

export class StringSearch {
  /** The code unit that leads from each state to the next number, or `UNKNOWN`. */
  readonly #codes: Int32Array;
  readonly #branches = new Map<number, Map<number, number>>();
  /** The length of each state that is a whole string. */
  readonly #lengths = new Map<number, number>();
  /** The longest proper suffix of each state that is a state too. It is computed on first use. */
  readonly #suffixes: Int32Array;
  /** The longest suffix of each state that is a whole string. It is complete with `#suffixes`. */
  readonly #matches: Int32Array;

  /** Marks the low byte of each string's first code unit. Most of a text begins no string. */
  readonly #firstBytes = new Uint8Array(256);

  /** None of the strings may be empty. */
  constructor(strings: readonly string[]) {
    const size = strings.reduce((sum, { length }) => sum + length, 1);
    this.#codes = new Int32Array(size).fill(UNKNOWN);
    this.#suffixes = new Int32Array(size).fill(UNKNOWN);
    this.#matches = new Int32Array(size);
    this.#suffixes[START] = START;
    let last = START;
    for (const string of strings) last = this.#add(string, last);
  }

  /**
   * Calls `accept` for each index at which a string ends, from left to right, with the longest such
   * string. If it returns false, it is called again with the next shorter one.
   */
  find(text: string, accept: (start: number, end: number) => boolean): void {
    if (this.#lengths.size === 0) return;
    let state = START;
    for (let end = 1; end <= text.length; end += 1) {
      const code = text.charCodeAt(end - 1);
      if (state === START && this.#firstBytes[code & 0xff] === 0) continue;
      state = this.#advance(state, code);
      let match = this.#matchOf(state);
      while (match !== START && !accept(end - (this.#lengths.get(match) ?? 0), end)) {
        match = this.#matchOf(this.#suffixOf(match));
      }
    }
  }

  /** Adds the states of a string after the state `last`, and returns the new last state. */
  #add(string: string, last: number): number {
    let state = START;
    let newest = last;
    this.#firstBytes[string.charCodeAt(0) & 0xff] = 1;
    for (let at = 0; at < string.length; at += 1) {
      const code = string.charCodeAt(at);
      let next = this.#child(state, code);
      if (next === START) {
        if (state === newest) this.#codes[state] = code;
        else this.#branchesOf(state).set(code, newest + 1);
        newest += 1;
        next = newest;
      }
      state = next;
    }
    this.#matches[state] = state;
    this.#lengths.set(state, string.length);
    return newest;
  }

  #branchesOf(state: number): Map<number, number> {
    const branches = this.#branches.get(state) ?? new Map<number, number>();
    this.#branches.set(state, branches);
    return branches;
  }

  #child(state: number, code: number): number {
    if (this.#codes[state] === code) return state + 1;
    return this.#branches.get(state)?.get(code) ?? START;
  }

  /** The longest state that is a suffix of `state` followed by `code`. */
  #advance(state: number, code: number): number {
    let unlinked: number[] | undefined;
    let next = START;
    for (let from = state; ; from = this.#suffixOf(from)) {
      const child = this.#child(from, code);
      if (this.#suffixOf(child) === UNKNOWN) {
        unlinked ??= [];
        unlinked.push(child);
      } else next = child;
      if (next !== START || from === START) break;
    }
    // Each state that was reached for the first time has the next shorter one as its suffix.
    for (let child = unlinked?.pop(); child !== undefined; child = unlinked?.pop()) {
      this.#suffixes[child] = next;
      this.#matches[child] ||= this.#matchOf(next);
      next = child;
    }
    return next;
  }

  #suffixOf(state: number): number {
    return this.#suffixes[state] ?? START;
  }

  #matchOf(state: number): number {
    return this.#matches[state] ?? START;
  }
}
