/**
 * Reads large byte strings from a socket straight into the arrays that their receivers get.
 *
 * Node.js must not hold such an array: after an uncaught error it would read into an array already
 * delivered. So Node.js makes a short read, and `readv` goes on in the same call. The socket does
 * not block.
 */
import { readvSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { cut } from '../wire/payload/bytes.ts';
import { hasTimeLeft } from './read-scheduler.ts';
import { handleOf, SHARED_BYTES, SHORT_BYTES, shortBuffer } from './shared-buffer.ts';

/** Timers and other links get a turn after this many bytes, or earlier if handlers are slow. */
const TURN_BYTES = 1_048_576;

/** The memory in which the next bytes of the stream belong, or null. */
export type Room = () => Uint8Array | null;

export class DirectReader {
  /** Whether the next read of Node.js should leave most bytes to this reader. */
  isWanted = false;
  readonly #socket: Duplex;
  readonly #room: Room;
  readonly #deliver: (chunk: Uint8Array) => void;
  #turnBytes = 0;
  #hasFailed = false;

  constructor(socket: Duplex, room: Room, deliver: (chunk: Uint8Array) => void) {
    this.#socket = socket;
    this.#room = room;
    this.#deliver = deliver;
  }

  /**
   * Goes on after a read of Node.js whose delivery began at `since`. Returns true if the link
   * should yield its turn.
   */
  readOn(afterBytes: number, since: number): boolean {
    let room = this.#nextRoom();
    this.isWanted = room !== null;
    // Only a full read leaves bytes in the socket.
    let isFull = afterBytes === SHORT_BYTES || afterBytes === SHARED_BYTES;
    while (room && isFull && this.#turnBytes < TURN_BYTES && hasTimeLeft(since)) {
      isFull = this.#fill(room);
      room = this.#nextRoom();
    }
    if (this.#turnBytes < TURN_BYTES) return false;
    this.#turnBytes = 0;
    return true;
  }

  #nextRoom(): Uint8Array | null {
    const room = this.#room();
    return room && this.#fd() >= 0 && !this.#hasFailed ? room : null;
  }

  #fd(): number {
    return handleOf(this.#socket)?.fd ?? -1;
  }

  /** Also reads the bytes behind the room, which tell the next room. Returns whether all came. */
  #fill(room: Uint8Array): boolean {
    // A receiver may transfer its array, whose length is then 0.
    const roomBytes = room.length;
    const behind = shortBuffer();
    const length = this.#readv([room, behind]);
    this.#turnBytes += length;
    if (length > 0) this.#deliver(cut(room, 0, Math.min(length, roomBytes)));
    if (length > roomBytes) this.#deliver(cut(behind, 0, length - roomBytes));
    return length === roomBytes + SHORT_BYTES;
  }

  #readv(buffers: Uint8Array[]): number {
    try {
      return readvSync(this.#fd(), buffers);
    } catch (error) {
      // From now on only Node.js reads this link. It also finds the end of a broken link.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') this.#hasFailed = true;
      return 0;
    }
  }
}
