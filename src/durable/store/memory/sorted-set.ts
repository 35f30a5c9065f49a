/** A longer chunk is split: a change moves the values of one chunk only. */
const MAX_CHUNK = 256;

/**
 * An index of the store in memory: values in their order, without two equal ones. A value must not
 * change its place in the order while it is in the set.
 */
export class SortedSet<Value> {
  readonly #compare: (a: Value, b: Value) => number;
  /** No chunk is empty. */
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

  /** Removes the first values, as long as they are wanted, and returns them. */
  shift(isWanted: (value: Value) => boolean, limit: number): readonly Value[] {
    const taken = this.range(() => true, isWanted, limit);
    for (const _ of taken) this.#removeAt(0, 0);
    return taken;
  }

  /** `isReached` is false up to some value, and true from there on. Returns that value. */
  first(isReached: (value: Value) => boolean): Value | undefined {
    const [index, at] = this.#find(isReached);
    return this.#chunks[index]?.[at];
  }

  /** The values from `first` on. The set must not change meanwhile. */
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

  /** The values from `first` on, as long as they are wanted. */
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

  /** The chunk of `first` and its place there; without such a value, the end of the last chunk. */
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

/** The first number from 0 that is reached, at most `end`. */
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
