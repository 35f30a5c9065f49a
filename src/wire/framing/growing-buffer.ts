import { Slab } from '../../codec/slabs.ts';

const LEAST_BYTES = 512;
const NOTHING = Buffer.alloc(0);

/**
 * A growing buffer in a slab. Beyond `LEAST_BYTES`, the slab is at most about twice as large as its
 * content, so a length that a peer merely claims reserves no memory.
 */
export class GrowingBuffer {
  #slab: Slab | null = null;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Valid until the next `add` or `clear`. */
  get bytes(): Buffer {
    return this.#slab?.bytes.subarray(0, this.#length) ?? NOTHING;
  }

  /** Appends a piece. `maxBytes` is the most that the buffer will ever hold. */
  add(piece: Uint8Array, maxBytes: number): void {
    if (piece.length === 0) return;
    const length = this.#length + piece.length;
    let slab = this.#slab;
    if (slab === null || slab.bytes.length < length) {
      // Powers of two keep the copying linear, and fit the slabs that others have released.
      const power = 2 ** Math.ceil(Math.log2(Math.max(length, LEAST_BYTES)));
      slab = Slab.take(Math.min(power, maxBytes));
      slab.bytes.set(this.bytes);
      this.#slab?.release();
      this.#slab = slab;
    }
    slab.bytes.set(piece, this.#length);
    this.#length = length;
  }

  clear(): void {
    this.#slab?.release();
    this.#slab = null;
    this.#length = 0;
  }
}
