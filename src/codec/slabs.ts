/**
 * A pool of buffers, called slabs, for the messages of all links. A slab is reference-counted, and
 * reused once nothing reads its records. Reuse matters because V8 marks the whole heap after every
 * few megabytes of new buffers.
 */

const MAX_FREE_BYTES = 8_388_608;
const MAX_FREE_SLABS = 128;

/** The free slabs, with the most recently used one last. */
const free: Slab[] = [];
let freeBytes = 0;

export class Slab {
  readonly bytes: Buffer;
  readonly view: DataView;
  /** The reference count: the writer, and each record that may still be read. */
  #holders = 1;

  private constructor(length: number) {
    this.bytes = Buffer.allocUnsafeSlow(length);
    this.view = new DataView(this.bytes.buffer);
  }

  /** Returns a slab for `length` bytes, with one holder, and at most a quarter larger. */
  static take(length: number): Slab {
    const at = free.findLastIndex((slab) => slab.fits(length));
    const found = free[at];
    if (found === undefined) return new Slab(length);
    free.splice(at, 1);
    freeBytes -= found.bytes.length;
    found.#holders = 1;
    return found;
  }

  fits(length: number): boolean {
    return this.bytes.length >= length && this.bytes.length <= 1.25 * length;
  }

  get isShared(): boolean {
    return this.#holders > 1;
  }

  hold(): void {
    this.#holders += 1;
  }

  /**
   * Drops one reference. After the last one the slab is reused, and its bytes change. A slab that
   * is never released is left to the garbage collector.
   */
  release(): void {
    this.#holders -= 1;
    const { length } = this.bytes;
    if (this.#holders > 0 || length > MAX_FREE_BYTES) return;
    free.push(this);
    freeBytes += length;
    // Evict the oldest slabs, since they may have sizes that no message needs any more.
    while (free.length > MAX_FREE_SLABS || freeBytes > MAX_FREE_BYTES) {
      freeBytes -= free.shift()?.bytes.length ?? 0;
    }
  }
}
