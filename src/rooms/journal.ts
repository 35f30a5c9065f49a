/**
 * Records the changes of a watched room's context on its owner, so that updates can carry patches
 * instead of the context. Each version of the context gets a number, its stamp. A receiver names
 * the stamp that it has, and gets the patches since then, or the whole context if they are gone.
 */
import { patched } from '../codec/patch.ts';
import { ROOM_PATCHES } from '../limits/rooms.ts';
import { FIXED } from '../limits.ts';
import type { Random } from '../ports.ts';
import { ContextDiff } from './context-diff.ts';
import type { Update } from './protocol.ts';
import type { RoomCodec } from './room-codec.ts';

/** What the journals of one kind share on a node. */
export interface Journals {
  readonly codec: Pick<RoomCodec, 'writeState' | 'decode' | 'valueCount'>;
  readonly random: Pick<Random, 'float'>;
  /** The size of the largest update that can be sent. */
  readonly maxUpdateBytes: number;
  /** The memory that no journal has reserved yet. */
  freeBytes: number;
}

/** A journal begins at a random stamp in this range, so that no other journal shares its stamps. */
const FIRST_STAMPS = 2 ** 52;

export class Journal {
  readonly #all: Journals;
  /** The context as receivers have it at `#stamp`. Undefined while contexts are sent whole. */
  #copy: unknown;
  #stamp = 0;
  #isCurrent = false;
  /** The encoded patches that lead up to `#stamp`, oldest first. */
  #patches: Uint8Array[] = [];
  #maxPatchBytes = 0;
  /** The cost of sending the whole context, as a number of values. */
  #weight = 0;
  /** How much the context may grow before it must be measured again. */
  #spareBytes = 0;
  #spareValues = 0;
  #reservedBytes = 0;
  /** The updates that are still to be sent whole, and their number after the next failure. */
  #skips = 0;
  #backoff = 1;

  constructor(all: Journals) {
    this.#all = all;
  }

  /** Notes that the context may have changed. Until then, all receivers share one comparison. */
  invalidate(): void {
    this.#isCurrent = false;
  }

  /** Returns the update for a receiver whose context has the stamp `has`. */
  shorten(update: Update, has: number): Update {
    const [id, revision, state, version, delays] = update;
    if (!state || !(this.#isCurrent || this.#follow(state.context))) return update;
    const lag = this.#stamp - has;
    const { length } = this.#patches;
    const patches = lag >= 0 && lag <= length ? this.#patches.slice(length - lag) : undefined;
    // A stamp must go with the copy, since the machine may run before the update is encoded.
    const context = patches ? undefined : this.#copy;
    return [id, revision, { ...state, context }, version, delays, this.#stamp, patches];
  }

  /** Frees the copy and the patches. */
  clear(): void {
    this.#copy = undefined;
    this.#isCurrent = false;
    this.#patches = [];
    this.#reserve(0);
  }

  /** Brings the copy up to date. Returns false if the context must be sent whole. */
  #follow(context: unknown): boolean {
    if (this.#skips > 0) {
      this.#skips -= 1;
      return false;
    }
    try {
      this.#isCurrent = this.#copy ? this.#record(context) : this.#begin(context);
    } catch {
      // The context cannot be encoded, or one of its getters has thrown. The attempt to send it
      // whole fails in the same way, and reports that to the receiver.
    }
    if (this.#isCurrent) return true;
    this.clear();
    this.#skips = this.#backoff;
    this.#backoff = Math.min(4 * this.#backoff, ROOM_PATCHES.maxWholeUpdates);
    return false;
  }

  #begin(context: unknown): boolean {
    const bytes = this.#measure(context);
    if (!bytes) return false;
    this.#copy = this.#all.codec.decode(bytes);
    this.#stamp = Math.floor(this.#all.random.float() * FIRST_STAMPS) + 1;
    return this.#copy !== null;
  }

  #record(context: unknown): boolean {
    const { codec } = this.#all;
    const diff = new ContextDiff((value) => codec.writeState(value), this.#weight);
    const patch = diff.between(this.#copy, context);
    if (!patch) return true;
    const bytes = codec.writeState(patch);
    if (bytes.length > this.#maxPatchBytes) return false;
    this.#spareBytes -= bytes.length;
    this.#spareValues -= codec.valueCount;
    if (Math.min(this.#spareBytes, this.#spareValues) < 0 && !this.#measure(context)) return false;
    const received = codec.decode(bytes);
    if (received === null) return false;
    // The copy changes exactly as those of the receivers do, so they cannot drift apart.
    this.#copy = patched(this.#copy, received);
    this.#stamp += 1;
    this.#backoff = Math.max(1, this.#backoff - 1);
    this.#keep(bytes);
    return true;
  }

  #keep(patch: Uint8Array): void {
    const patches = this.#patches;
    // Copy the bytes, because they are a view that would keep a larger buffer in memory.
    patches.push(new Uint8Array(patch));
    let bytes = patches.reduce((sum, { length }) => sum + length, 0);
    while (patches.length > ROOM_PATCHES.maxPatches || bytes > this.#maxPatchBytes) {
      bytes -= patches.shift()?.length ?? 0;
    }
  }

  /** Encodes the context, and reserves memory for it. Null if its size rules out patches. */
  #measure(context: unknown): Uint8Array | null {
    const { codec, maxUpdateBytes } = this.#all;
    const { messageShare, growth, patchShare, valueBytes, patchOverheadBytes } = ROOM_PATCHES;
    const bytes = codec.writeState(context);
    if (bytes.length < ROOM_PATCHES.minContextBytes) return null;
    const maxBytes = Math.min(growth * bytes.length, messageShare * maxUpdateBytes);
    const maxValues = Math.min(
      growth * codec.valueCount + ROOM_PATCHES.spareValues,
      messageShare * FIXED.maxPayloadValues,
    );
    this.#spareBytes = maxBytes - bytes.length;
    this.#spareValues = maxValues - codec.valueCount;
    this.#maxPatchBytes = patchShare * bytes.length;
    this.#weight = codec.valueCount + bytes.length / ROOM_PATCHES.bytesPerValue;
    // A character takes up to two bytes in memory.
    const copyBytes = 2 * maxBytes + valueBytes * maxValues;
    const patchBytes = this.#maxPatchBytes + ROOM_PATCHES.maxPatches * patchOverheadBytes;
    this.#reserve(Math.ceil(copyBytes + patchBytes));
    return Math.min(this.#spareBytes, this.#spareValues, this.#all.freeBytes) < 0 ? null : bytes;
  }

  #reserve(bytes: number): void {
    this.#all.freeBytes += this.#reservedBytes - bytes;
    this.#reservedBytes = bytes;
  }
}
