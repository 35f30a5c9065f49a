/**
 * The message of a call that may be sent later, or again to another node. The caller may refill its
 * object as soon as the call has returned, and the call must not get those values.
 *
 * A `Writer` encodes the value in place of this wrapper, and passes the bytes back. They are kept
 * instead of a deep copy, because copying many small objects would make a call take 1.5 times as
 * long. A deep copy is made only for a value that consists of a few long strings, or that is not
 * encoded at the time of its call.
 */

import { copyOfMessage } from './copy.ts';
import type { Foreign } from './foreign.ts';
import { Reader } from './reader.ts';
import { Slab } from './slabs.ts';

/**
 * Messages up to this size share a buffer of this size, because an allocation for each would be a
 * tenth of the cost of a small call. One pending call keeps that whole buffer in memory.
 */
const SHARED_BYTES = 8_192;
/** Up to this length, a JavaScript loop copies faster than a native call. */
const SHORT_BYTES = 64;

let shared = new Uint8Array(0);
let sharedAt = 0;

/**
 * Many large calls in flight would exhaust the pool of the links, and a new buffer costs more than
 * the copy into it. So used slabs wait here, with at most as many bytes as pending calls hold.
 */
const spare: Slab[] = [];
/** The bytes of the slabs that pending calls hold, minus those of the spare ones. */
let balance = 0;

function takeSpare(): Slab | undefined {
  const slab = spare.pop();
  balance += slab?.bytes.length ?? 0;
  return slab;
}

function takeSlab(length: number): Slab {
  let slab = takeSpare();
  if (!slab?.fits(length)) {
    slab?.release();
    slab = Slab.take(length);
  }
  balance += slab.bytes.length;
  return slab;
}

function returnSlab(slab: Slab): void {
  spare.push(slab);
  balance -= 2 * slab.bytes.length;
  while (balance < 0 && spare.length > 0) takeSpare()?.release();
}

export class KeptMessage<T = unknown> {
  /** What the writer has counted in the kept bytes. */
  values = 0;
  objects = 0;
  costly = 0;
  classes = '';
  hasTemporal = false;
  #value: T;
  /** Whether `#value` needs no further copy, because it is one, or will not be sent again. */
  #isKept = false;
  #bytes: Uint8Array | null = null;
  #at = 0;
  #length = 0;
  #slab: Slab | null = null;
  #foreign: Foreign | null = null;

  constructor(value: T) {
    this.#value = value;
  }

  get isKept(): boolean {
    return this.#isKept || this.#bytes !== null;
  }

  get bytes(): Uint8Array | null {
    return this.#bytes?.subarray(this.#at, this.#at + this.#length) ?? null;
  }

  get value(): T {
    const { bytes } = this;
    if (bytes === null) return this.#value;
    // These bytes are our own, so the reader needs no clock to limit its time.
    const reader = new Reader(this.#foreign, () => 0);
    reader.begin(bytes, bytes.length + 1);
    this.#value = reader.value(this.classes) as T;
    this.release();
    return this.#value;
  }

  set value(value: T) {
    this.#value = value;
  }

  /** Called by the writer, which has encoded the value into this part of its buffer. */
  keepBytes(source: Buffer, from: number, length: number, foreign: Foreign): void {
    if (this.#isKept) return;
    const bytes = this.#allocate(length);
    const at = this.#at;
    if (length > SHORT_BYTES) source.copy(bytes, at, from, from + length);
    else for (let i = 0; i < length; i += 1) bytes[at + i] = source[from + i] ?? 0;
    this.#bytes = bytes;
    this.#length = length;
    this.#foreign = foreign;
  }

  #allocate(length: number): Uint8Array {
    if (length > SHARED_BYTES) {
      this.#slab = takeSlab(length);
      return this.#slab.bytes;
    }
    if (sharedAt + length > shared.length) {
      shared = Buffer.allocUnsafeSlow(SHARED_BYTES);
      sharedAt = 0;
    }
    this.#at = sharedAt;
    sharedAt += length;
    return shared;
  }

  /** Copies the value unless its bytes are kept. Call it before the caller's own code continues. */
  keep(maxBytes?: number): void {
    if (this.isKept) return;
    this.#value = copyOfMessage(this.#value, maxBytes);
    this.#isKept = true;
  }

  /** Lets other messages reuse the memory. Call it when the call cannot be sent again. */
  release(): void {
    if (this.#slab) returnSlab(this.#slab);
    this.#slab = null;
    this.#bytes = null;
    this.#isKept = true;
  }
}

export function valueOfMessage(message: unknown): unknown {
  return message instanceof KeptMessage ? message.value : message;
}
