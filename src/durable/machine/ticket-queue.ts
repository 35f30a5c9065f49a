/**
 * The queue of attempts that wait for a permit on one node. Groups take turns, and within a group
 * the oldest attempt goes first.
 */

export interface Queued {
  readonly group: string;
  /** When the step began to wait, in milliseconds since 1970. */
  readonly queuedAt: number;
  /** Set by the queue: the arrival number, which breaks ties. */
  arrival: number;
  /** Set by the queue: the index in the heap of the group, or -1 outside the queue. */
  index: number;
}

export class TicketQueue<T extends Queued> {
  /** A binary min-heap for each group. The order of the map is the order of the rotation. */
  readonly #groups = new Map<string, T[]>();
  #size = 0;
  #arrivals = 0;

  get size(): number {
    return this.#size;
  }

  /** The groups with their number of waiters. The group whose turn is next comes first. */
  *groups(): Iterable<readonly [group: string, waiters: number]> {
    for (const [group, heap] of this.#groups) yield [group, heap.length];
  }

  add(item: T): void {
    const heap = this.#groups.get(item.group) ?? [];
    this.#groups.set(item.group, heap);
    this.#arrivals += 1;
    this.#size += 1;
    item.arrival = this.#arrivals;
    siftUp(heap, item, heap.length);
  }

  /** Removes an item. Returns false if it is not in the queue. */
  remove(item: T): boolean {
    const heap = this.#groups.get(item.group);
    const { index } = item;
    if (index < 0 || heap?.[index] !== item) return false;
    const last = heap.pop() ?? item;
    if (last !== item) siftUp(heap, last, sinkGap(heap, index));
    if (heap.length === 0) this.#groups.delete(item.group);
    item.index = -1;
    this.#size -= 1;
    return true;
  }

  /** Removes the oldest item of the group, and moves the group to the end of the rotation. */
  take(group: string): T | undefined {
    const heap = this.#groups.get(group);
    const first = heap?.[0];
    if (heap === undefined || first === undefined) return undefined;
    this.remove(first);
    if (this.#groups.delete(group)) this.#groups.set(group, heap);
    return first;
  }
}

function precedes(a: Queued, b: Queued): boolean {
  return a.queuedAt === b.queuedAt ? a.arrival < b.arrival : a.queuedAt < b.queuedAt;
}

function put<T extends Queued>(heap: T[], item: T, index: number): void {
  heap[index] = item;
  item.index = index;
}

/** Puts the item into the gap at `from`, or as far above it as its age requires. */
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

/** Moves the gap at `from` down to a leaf, and returns its index there. */
function sinkGap<T extends Queued>(heap: T[], from: number): number {
  for (let gap = from; ; ) {
    const [left, right] = [heap[2 * gap + 1], heap[2 * gap + 2]];
    if (left === undefined) return gap;
    const child = right !== undefined && precedes(right, left) ? right : left;
    const next = child.index;
    put(heap, child, gap);
    gap = next;
  }
}
