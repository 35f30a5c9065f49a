/**
 * The queue of step attempts that wait for a permit on one node. The highest priority goes first.
 * Within a priority, the groups (such as tenants) take turns, and within a group the attempt that
 * has waited longest gets the next permit.
 */

export interface Position {
  readonly group: string;
  readonly priority: number;
  /** When the step began to wait, in milliseconds since 1970. */
  readonly queuedAt: number;
  /**
   * When the step entered the queue, if that was after `queuedAt`. It is used for a metric, and
   * does not affect the order.
   */
  readonly enteredAt?: number | undefined;
}

/** The attempts that wait with one group and one priority. */
export type Lane = readonly [group: string, priority: number, count: number];

export interface Queued extends Position {
  /**
   * The item's position in the order of arrival, which `TicketQueue` sets. It orders items with the
   * same `queuedAt`.
   */
  arrival: number;
  /**
   * The item's index in the heap of its group, which `TicketQueue` sets. It is -1 while the item is
   * not queued.
   */
  index: number;
}

export class TicketQueue<T extends Queued> {
  /**
   * For each priority, the waiting items of each group, as a binary min-heap with the oldest on
   * top. Groups are served round-robin, in the order of their map.
   */
  readonly #byPriority: (Map<string, T[]> | undefined)[] = [];
  readonly #sizeByPriority: number[] = [];
  #size = 0;
  #arrivals = 0;

  get size(): number {
    return this.#size;
  }

  /** Yields the lanes in the order in which they will be served. */
  *lanes(): Iterable<Lane> {
    for (let priority = this.#byPriority.length - 1; priority >= 0; priority -= 1) {
      for (const [group, heap] of this.#byPriority[priority] ?? []) {
        yield [group, priority, heap.length];
      }
    }
  }

  /** Yields the items of some groups by priority. Within a group, older ones tend to come first. */
  *items(includes: (group: string) => boolean): Iterable<T> {
    for (const groups of this.#byPriority.slice().reverse()) {
      for (const [group, heap] of groups ?? []) if (includes(group)) yield* heap;
    }
  }

  /** An upper bound for the number of items that would be served before a new one. */
  countAhead({ group, priority }: Position): number {
    const groups = this.#byPriority[priority];
    const rounds = (groups?.get(group)?.length ?? 0) + 1;
    const equal = Math.min(this.#sizeByPriority[priority] ?? 0, rounds * (groups?.size ?? 0));
    return this.#sizeByPriority.slice(priority + 1).reduce((sum, size) => sum + size, equal);
  }

  /** Up to `count` of the next items, shared evenly among the groups of each priority. */
  head(count: number): readonly T[] {
    const found: T[] = [];
    for (const groups of this.#byPriority.slice().reverse()) {
      let groupsLeft = groups?.size ?? 0;
      for (const heap of groups?.values() ?? []) {
        if (found.length === count) return found;
        found.push(...oldestOf(heap, Math.ceil((count - found.length) / groupsLeft)));
        groupsLeft -= 1;
      }
    }
    return found;
  }

  add(item: T): void {
    const groups = this.#byPriority[item.priority] ?? new Map<string, T[]>();
    const heap = groups.get(item.group) ?? [];
    this.#byPriority[item.priority] = groups.set(item.group, heap);
    this.#arrivals += 1;
    this.#count(item, 1);
    item.arrival = this.#arrivals;
    siftUp(heap, item, heap.length);
  }

  /** Removes an item. Returns false if it is not in the queue. */
  remove(item: T): boolean {
    const groups = this.#byPriority[item.priority];
    const heap = groups?.get(item.group);
    const { index } = item;
    if (index < 0 || heap?.[index] !== item) return false;
    const last = heap.pop() ?? item;
    if (last !== item) siftUp(heap, last, sinkGap(heap, index));
    if (heap.length === 0) groups?.delete(item.group);
    item.index = -1;
    this.#count(item, -1);
    return true;
  }

  /**
   * Removes and returns the group's oldest item of its highest priority. The group then moves to
   * the end of the round-robin order.
   */
  take(group: string): T | undefined {
    let priority = this.#byPriority.length - 1;
    while (priority > 0 && !this.#byPriority[priority]?.has(group)) priority -= 1;
    const groups = this.#byPriority[priority];
    const heap = groups?.get(group);
    const first = heap?.[0];
    if (heap === undefined || first === undefined) return undefined;
    this.remove(first);
    if (groups?.delete(group)) groups.set(group, heap);
    return first;
  }

  #count({ priority }: T, change: number): void {
    this.#size += change;
    this.#sizeByPriority[priority] = (this.#sizeByPriority[priority] ?? 0) + change;
  }
}

function precedes(a: Queued, b: Queued): boolean {
  return a.queuedAt === b.queuedAt ? a.arrival < b.arrival : a.queuedAt < b.queuedAt;
}

/** Reads the first items of a heap in order, in a time that does not depend on its size. */
function oldestOf<T extends Queued>(heap: readonly T[], count: number): readonly T[] {
  // `sorted` is both the result and the list of candidates. The items up to index `at` are final.
  // They are followed by their remaining children in the heap, oldest first.
  const sorted = heap.slice(0, 1);
  for (const [at, { index }] of sorted.entries()) {
    if (at + 1 >= count) break;
    for (const child of heap.slice(2 * index + 1, 2 * index + 3)) {
      let slot = sorted.length;
      while (precedes(child, sorted[slot - 1] ?? child)) slot -= 1;
      sorted.splice(slot, 0, child);
    }
  }
  return sorted.slice(0, count);
}

function put<T extends Queued>(heap: T[], item: T, index: number): void {
  heap[index] = item;
  item.index = index;
}

/**
 * Inserts the item into the heap at the empty position `from`, and moves it up past all ancestors
 * that were queued later.
 */
function siftUp<T extends Queued>(heap: T[], item: T, from: number): void {
  let gap = from;
  while (gap > 0) {
    const above = (gap - 1) >> 1;
    const parent = heap[above];
    if (parent === undefined || !precedes(item, parent)) break;
    put(heap, parent, gap);
    gap = above;
  }
  put(heap, item, gap);
}

/**
 * Fills the empty position `from` of the heap with whichever of its children was queued first, and
 * repeats that down to a leaf. Returns the index of the leaf, which is then the empty position.
 */
function sinkGap<T extends Queued>(heap: T[], from: number): number {
  for (let gap = from; ;) {
    const [left, right] = [heap[2 * gap + 1], heap[2 * gap + 2]];
    if (left === undefined) return gap;
    const child = right !== undefined && precedes(right, left) ? right : left;
    const next = child.index;
    put(heap, child, gap);
    gap = next;
  }
}
