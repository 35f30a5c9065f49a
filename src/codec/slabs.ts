/**
 * Memory for messages in transit, shared by all links. A slab is reused once its records have no
 * reader. A copy costs less than new buffers: V8 marks the whole heap after some megabytes of them.
 */

const MAX_FREE_BYTES = 8_388_608;
const MAX_FREE_SLABS = 128;

/** The slabs without a holder, the last used one at the end. */
const free: Slab[] = [];
let freeBytes = 0;

export class Slab {
  readonly bytes: Buffer;
  readonly view: DataView;
  /** The writer, and each record that may still be read. */
  #holders = 1;

  private constructor(length: number) {
    this.bytes = Buffer.allocUnsafeSlow(length);
    this.view = new DataView(this.bytes.buffer);
  }

  /** Returns a slab for `length` bytes, with one holder, and at most a quarter larger. */
  static take(length: number): Slab {
    const most = 1.25 * length;
    const at = free.findLastIndex(({ bytes }) => bytes.length >= length && bytes.length <= most);
    const found = free[at];
    if (found === undefined) return new Slab(length);
    free.splice(at, 1);
    freeBytes -= found.bytes.length;
    found.#holders = 1;
    return found;
  }

  get isShared(): boolean {
    return this.#holders > 1;
  }

  hold(): void {
    this.#holders += 1;
  }

  /**
   * Each holder calls this at most once. After the last call the bytes change. Without a call, the
   * garbage collector takes the slab.
   */
  release(): void {
    this.#holders -= 1;
    const { length } = this.bytes;
    if (this.#holders > 0 || length > MAX_FREE_BYTES) return;
    free.push(this);
    freeBytes += length;
    // The oldest slabs go, since they may have sizes that no message needs any more.
    while (free.length > MAX_FREE_SLABS || freeBytes > MAX_FREE_BYTES) {
      freeBytes -= free.shift()?.bytes.length ?? 0;
    }
  }
}
