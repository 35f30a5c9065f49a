/** Splits a large message into pieces, and reassembles it. The last piece completes the message. */
import { kept, withClass } from '../../codec/byte-strings.ts';

/** Calls `send` for all pieces but the last, each with its offset. Returns the last piece. */
export function sendAhead(
  bytes: Uint8Array,
  maxPieceBytes: number,
  send: (at: number, piece: Uint8Array) => void,
): { readonly at: number; readonly last: Uint8Array } {
  let at = 0;
  for (; bytes.length - at > maxPieceBytes; at += maxPieceBytes) {
    send(at, bytes.subarray(at, at + maxPieceBytes));
  }
  return { at, last: at === 0 ? bytes : bytes.subarray(at) };
}

/** The approximate memory overhead of keeping one piece. */
const PIECE_COST_BYTES = 128;
/** The number of pieces that are always allowed, however small they are. */
const FREE_PIECES = 64;

/** Assembles one message at a time. Pieces arrive in order, but a lost link may leave gaps. */
export class Pieces {
  readonly #maxBytes: number;
  /** Bounds the memory for tiny pieces: together they may cost as much as the message. */
  readonly #maxPieces: number;
  #pieces: Uint8Array[] = [];
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#maxPieces = FREE_PIECES + maxBytes / PIECE_COST_BYTES;
  }

  /** Bytes of the incomplete message so far. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * A piece at offset 0 begins a new message. Returns false, and forgets the incomplete message,
   * when a piece before this one is missing, or the message is too large.
   */
  add(at: number, piece: Uint8Array): boolean {
    if (at === 0) this.#forget();
    const isNext = at === this.#bytes && this.#pieces.length < this.#maxPieces;
    if (!isNext || at + piece.length > this.#maxBytes) {
      this.#forget();
      return false;
    }
    this.#pieces.push(kept(piece));
    this.#bytes += piece.length;
    return true;
  }

  /** The whole message, in the class of `last`. Null if a piece is missing or it is too large. */
  end(at: number, last: Uint8Array): Uint8Array | null {
    const pieces = this.#pieces;
    const isWhole = at === 0 || at === this.#bytes;
    if (this.#bytes > 0) this.#forget();
    if (!isWhole || at + last.length > this.#maxBytes) return null;
    if (at === 0) return last;
    return withClass(joined([...pieces, last], at + last.length), Buffer.isBuffer(last));
  }

  #forget(): void {
    this.#pieces = [];
    this.#bytes = 0;
  }
}

/** Avoids `Buffer.concat`, because users must get a plain array that shares no pooled memory. */
function joined(pieces: readonly Uint8Array[], length: number): Uint8Array {
  const whole = new Uint8Array(length);
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}
