import type { Slab } from '../../codec/slabs.ts';

/**
 * When both limits are exceeded, the slabs are left to the garbage collector. `MAX_BYTES` is more
 * than a full link holds.
 */
const MAX_SLABS = 4;
const MAX_BYTES = 1_048_576;

/** The slabs of written messages, which cannot be reused while the link may still read them. */
export class LeavingSlabs {
  readonly #hasLeft: (() => boolean) | undefined;
  #slabs: Slab[] = [];
  #bytes = 0;

  /**
   * `hasLeft` returns whether the link has finished with all written bytes. Without it, no slab is
   * reused.
   */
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
    // A link that never drains would hold slabs forever, so leave them to the garbage collector.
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
