/**
 * The maximum number of values in a chunk of a `SortedSet`. Longer chunks are split, so that an
 * insert or delete moves at most this many values.
 */
const MAX_CHUNK = 256;

/**
 * A sorted set without duplicates. The sort key of a value must not change while the value is in
 * the set.
 */
export class SortedSet<Value> {
  readonly #compare: (a: Value, b: Value) => number;
  /** The values in order, split into non-empty chunks. */
  readonly #chunks: Value[][] = [];
  #size = 0;

  constructor(compare: (a: Value, b: Value) => number) {
    this.#compare = compare;
  }

  get size(): number {
    return this.#size;
  }

  add(value: Value): void {
    const [index, at] = this.#find((each) => this.#compare(each, value) >= 0);
    const chunk = this.#chunks[index];
    const present = chunk?.[at];
    if (present !== undefined && this.#compare(present, value) === 0) return;
    this.#size += 1;
    if (chunk === undefined) return void this.#chunks.push([value]);
    chunk.splice(at, 0, value);
    if (chunk.length > MAX_CHUNK) this.#chunks.splice(index + 1, 0, chunk.splice(MAX_CHUNK / 2));
  }

  delete(value: Value): void {
    const [index, at] = this.#find((each) => this.#compare(each, value) >= 0);
    if (this.#chunks[index]?.[at] === value) this.#removeAt(index, at);
  }

  /** Removes the last value, and returns it. */
  pop(): Value | undefined {
    return this.#removeAt(this.#chunks.length - 1, -1);
  }

  /** Removes and returns up to `limit` leading values, stopping at the first unwanted one. */
  shift(isWanted: (value: Value) => boolean, limit: number): readonly Value[] {
    const taken = this.range(() => true, isWanted, limit);
    for (const _ of taken) this.#removeAt(0, 0);
    return taken;
  }

  /**
   * Binary search for the first value that satisfies `isReached`. The predicate must be false for
   * all values before that one, and true for all after it.
   */
  first(isReached: (value: Value) => boolean): Value | undefined {
    const [index, at] = this.#find(isReached);
    return this.#chunks[index]?.[at];
  }

  /**
   * Iterates from the first value that satisfies `isReached` (see `first`). The set must not change
   * during the iteration.
   */
  *from(isReached: (value: Value) => boolean): Generator<Value> {
    let [index, at] = this.#find(isReached);
    for (let chunk = this.#chunks[index]; chunk !== undefined; chunk = this.#chunks[index]) {
      for (let value = chunk[at]; value !== undefined; value = chunk[at]) {
        yield value;
        at += 1;
      }
      index += 1;
      at = 0;
    }
  }

  /**
   * Returns up to `limit` consecutive values. It starts at the first value that satisfies
   * `isReached` (see `first`), and stops before the first that fails `isWanted`.
   */
  range(
    isReached: (value: Value) => boolean,
    isWanted: (value: Value) => boolean,
    limit: number,
  ): readonly Value[] {
    const found: Value[] = [];
    for (const value of this.from(isReached)) {
      if (found.length >= limit || !isWanted(value)) break;
      found.push(value);
    }
    return found;
  }

  /**
   * Locates the first value that satisfies `isReached`, as chunk index and offset. If there is no
   * such value, it returns the end of the last chunk.
   */
  #find(isReached: (value: Value) => boolean): [number, number] {
    const chunks = this.#chunks;
    const holds = (value: Value | undefined) => value === undefined || isReached(value);
    const index = bisect(chunks.length - 1, (at) => holds(chunks[at]?.at(-1)));
    const chunk = chunks[index] ?? [];
    return [index, bisect(chunk.length, (at) => holds(chunk[at]))];
  }

  #removeAt(index: number, at: number): Value | undefined {
    const chunk = this.#chunks[index];
    if (chunk === undefined) return undefined;
    const [value] = chunk.splice(at, 1);
    if (chunk.length === 0) this.#chunks.splice(index, 1);
    this.#size -= 1;
    return value;
  }
}

/** The smallest index below `end` that satisfies `isReached`, or `end` if none does. */
function bisect(end: number, isReached: (at: number) => boolean): number {
  let low = 0;
  let high = end;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isReached(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
