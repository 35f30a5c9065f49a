/** A large message travels in pieces. The last piece is part of the message that ends them. */
import { kept } from '../../codec/byte-strings.ts';

/** Calls `send` for all pieces but the last, each with its offset. Gives the last piece. */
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

/** Keeping a piece costs about so much beside its bytes. */
const PIECE_COST_BYTES = 128;
/** Pieces that may be of any size, even empty. */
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

  /** The whole message, or null when a piece is missing or the message is too large. */
  end(at: number, last: Uint8Array): Uint8Array | null {
    const pieces = this.#pieces;
    const isWhole = at === 0 || at === this.#bytes;
    if (this.#bytes > 0) this.#forget();
    if (!isWhole || at + last.length > this.#maxBytes) return null;
    return at === 0 ? last : joined([...pieces, last], at + last.length);
  }

  #forget(): void {
    this.#pieces = [];
    this.#bytes = 0;
  }
}

/** Not `Buffer.concat`: users are given plain arrays that share their memory with nothing. */
function joined(pieces: readonly Uint8Array[], length: number): Uint8Array {
  const whole = new Uint8Array(length);
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}
