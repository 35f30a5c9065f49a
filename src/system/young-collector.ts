/**
 * Triggers a collection of V8's young generation whenever external memory has grown by a certain
 * amount (the step). That growth comes mostly from the byte arrays of large messages.
 *
 * Their bytes do not fill the young generation. So V8 lets 32 MB or more of dead arrays pile up,
 * and then often runs a full garbage collection. A young collection is much faster.
 *
 * An array that survives two collections is promoted to the old generation, and only a full
 * collection frees it. So the step grows while arrays survive.
 */
import type { Collector } from '../ports.ts';

const MIB = 1_048_576;
/** The received bytes between two checks of the heap. A check takes a few microseconds. */
const CHECK_BYTES = MIB;
const MIN_STEP_BYTES = 4 * MIB;
/**
 * The largest step that spares a small heap a full collection, which begins after a growth of about
 * 8 MB.
 */
const SECOND_STEP_BYTES = 6 * MIB;
/** Half of the growth after which V8 runs a full collection, whatever the size of the heap. */
const MAX_STEP_BYTES = 32 * MIB;
/** A young collection takes longer in a larger heap, so the step is at least this share of it. */
const HEAP_SHARE = 1 / 8;
/** The step grows when the surviving memory has risen by this amount. */
const SURVIVING_BYTES = 8 * MIB;
/**
 * The smallest step is tried again after receiving this multiple of the heap's size. If that step
 * is still too small, it brings the next full collection closer, whose cost grows with the heap.
 */
const RETRY_HEAPS = 16;

export interface Heap {
  /** `externalBytes` is the memory outside of the heap, dead arrays included. */
  sizes(): { readonly usedBytes: number; readonly externalBytes: number };
  collectYoung(): void;
}

export class YoungCollector implements Collector {
  readonly #heap: Heap;
  #unseenBytes = 0;
  /** The least external memory since the last collection. V8 frees arrays a little later. */
  #lowBytes = Number.POSITIVE_INFINITY;
  /** The least external memory since the last change of the step. */
  #baseBytes = Number.POSITIVE_INFINITY;
  #usedBytes = 0;
  #stepBytes = MIN_STEP_BYTES;
  /** The received bytes since the last change of the step. */
  #bytesWithStep = 0;

  constructor(heap: Heap) {
    this.#heap = heap;
  }

  received(bytes: number): void {
    this.#unseenBytes += bytes;
    if (this.#unseenBytes < CHECK_BYTES) return;
    this.#bytesWithStep += this.#unseenBytes;
    this.#unseenBytes = 0;
    this.#check();
  }

  #check(): void {
    const { usedBytes, externalBytes } = this.#heap.sizes();
    // The heap has shrunk, so V8 has just collected by itself. Start measuring again, because a
    // second collection now would promote live arrays to the old generation.
    if (usedBytes < this.#usedBytes) this.#lowBytes = Number.POSITIVE_INFINITY;
    this.#usedBytes = usedBytes;
    this.#lowBytes = Math.min(this.#lowBytes, externalBytes);
    this.#baseBytes = Math.min(this.#baseBytes, this.#lowBytes);
    const isRetryDue = this.#bytesWithStep >= RETRY_HEAPS * usedBytes;
    if (isRetryDue && this.#stepBytes > MIN_STEP_BYTES) this.#changeStep(MIN_STEP_BYTES);

    const stepBytes = Math.min(Math.max(this.#stepBytes, HEAP_SHARE * usedBytes), MAX_STEP_BYTES);
    if (externalBytes - this.#lowBytes < stepBytes) return;
    if (this.#lowBytes - this.#baseBytes >= SURVIVING_BYTES) {
      this.#changeStep(stepBytes < SECOND_STEP_BYTES ? SECOND_STEP_BYTES : MAX_STEP_BYTES);
    }
    this.#lowBytes = Number.POSITIVE_INFINITY;
    this.#heap.collectYoung();
  }

  #changeStep(bytes: number): void {
    this.#stepBytes = bytes;
    this.#bytesWithStep = 0;
    this.#baseBytes = Number.POSITIVE_INFINITY;
  }
}
