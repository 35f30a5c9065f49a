import type { Slab } from '../../codec/slabs.ts';

/** Beyond both limits the garbage collector gets the slabs. A full link holds fewer bytes. */
const MAX_SLABS = 4;
const MAX_BYTES = 1_048_576;

/** The memory of written messages that may still be in the link. */
export class LeavingSlabs {
  readonly #hasLeft: (() => boolean) | undefined;
  #slabs: Slab[] = [];
  #bytes = 0;

  /** Without `hasLeft` no slab is reused. */
  constructor(hasLeft: (() => boolean) | undefined) {
    this.#hasLeft = hasLeft;
  }

  get isEmpty(): boolean {
    return this.#slabs.length === 0;
  }

  add(slab: Slab): void {
    if (this.#hasLeft === undefined) return;
    if (this.#slabs.at(-1) === slab) slab.release();
    else {
      this.#slabs.push(slab);
      this.#bytes += slab.bytes.length;
    }
    this.releaseIfLeft();
    // A link that never rests leaves the memory to the garbage collector.
    if (this.#slabs.length > MAX_SLABS && this.#bytes > MAX_BYTES) this.#forget();
  }

  releaseIfLeft(): void {
    if (this.isEmpty || !this.#hasLeft?.()) return;
    for (const slab of this.#slabs) slab.release();
    this.#forget();
  }

  #forget(): void {
    this.#slabs = [];
    this.#bytes = 0;
  }
}
