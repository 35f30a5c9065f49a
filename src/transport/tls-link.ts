/**
 * A link over TLS. Writes are buffered until the TLS handshake ends, so an untrusted server gets
 * none.
 */
import type { TLSSocket } from 'node:tls';
import { lengthOf, piecesOf } from '../codec/bytes.ts';
import type {
  Bytes,
  Link,
  LinkError,
  LinkHandlers,
  NodeClaim,
  SocketAddress,
  TrustAnchors,
} from '../ports.ts';
import { currentTurn } from './read-scheduler.ts';
import { READ_BYTES } from './shared-buffer.ts';
import { SocketReader } from './socket-reader.ts';
import { type RawSocket, resetSocket, writeTo } from './tcp-link.ts';

// Captured at import, so that fake timers installed later have no effect here.
const nextTick = process.nextTick.bind(process);

/** What the TLS handshake has established about the peer. */
export interface Trust {
  /** Null for an untrusted peer, so no proof can match. */
  readonly channelBinding: Uint8Array | null;
  /** Undefined without certificates. */
  readonly chain?: { isTrustedBy(anchors: TrustAnchors): boolean };
  claimProblem(claim: NodeClaim): string | null;
}

/** The calls by which the client or the server end reports the state of TLS to its link. */
export interface TlsEnd {
  /** Called when the TLS handshake is complete. From then on the stream carries decrypted bytes. */
  agreed(stream: TLSSocket, trust: Trust): void;
  /** Records the reason for the close that follows. Only the first call counts. */
  failed(error: LinkError): void;
  closed(): void;
}

export interface TlsLinkInput {
  readonly raw: RawSocket;
  readonly remote: SocketAddress;
  readonly local: SocketAddress;
  /** Begins TLS at the first use of the link. */
  readonly begin: (end: TlsEnd) => void;
}

export class TlsLink implements Link, TlsEnd {
  readonly remote: SocketAddress;
  readonly local: SocketAddress;
  readonly #input: TlsLinkInput;
  #stream: TLSSocket | null = null;
  #trust: Trust | null = null;
  #handlers: LinkHandlers | null = null;
  #reader: SocketReader | null = null;
  #early: Uint8Array[] = [];
  #earlyBytes = 0;
  #writtenBytes = 0;
  #error: LinkError | null = null;
  #turn = -1;
  #turnBytes = 0;
  #state: 'fresh' | 'begun' | 'ended' | 'destroyed' = 'fresh';
  #isClosed = false;

  constructor(input: TlsLinkInput) {
    this.#input = input;
    this.remote = input.remote;
    this.local = input.local;
  }

  get channelBinding(): Uint8Array | null {
    return this.#trust?.channelBinding ?? null;
  }

  get isAgreed(): boolean {
    return this.#stream !== null;
  }

  claimProblem(claim: () => NodeClaim): string | null {
    return this.#trust ? this.#trust.claimProblem(claim()) : 'TLS has not been agreed';
  }

  isTrustedBy(anchors: TrustAnchors): boolean {
    return this.#trust?.chain?.isTrustedBy(anchors) ?? true;
  }

  get hasUnread(): boolean {
    return this.#reader?.hasUnread ?? false;
  }

  hurry(): void {
    this.#reader?.hurry();
    this.#input.raw.hurry?.();
  }

  keep(): void {
    this.#input.raw.setKeepAlive(true);
  }

  open(handlers: LinkHandlers): void {
    this.#handlers = handlers;
    if (this.#isClosed) {
      nextTick(() => handlers.closed(this.#error));
      return;
    }
    this.begin();
    if (this.#stream) this.#listen(this.#stream, handlers);
  }

  begin(): void {
    if (this.#state !== 'fresh') return;
    this.#state = 'begun';
    this.#input.begin(this);
  }

  agreed(stream: TLSSocket, trust: Trust): void {
    this.#stream = stream;
    this.#trust = trust;
    for (const bytes of this.#early) stream.write(bytes);
    const wasFull = this.#earlyBytes >= stream.writableHighWaterMark;
    this.#early = [];
    this.#earlyBytes = 0;
    if (this.#state === 'ended') this.#endStream(stream);
    else if (wasFull && !stream.writableNeedDrain) nextTick(() => this.#drained());
    if (this.#handlers) this.#listen(stream, this.#handlers);
  }

  failed(error: LinkError): void {
    this.#error ??= error;
    // After a damaged record, node:tls emits an error but leaves the socket open.
    this.#stream?.destroy();
  }

  closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#early = [];
    this.#earlyBytes = 0;
    const isOwnEnd = this.#state === 'ended' || this.#state === 'destroyed';
    if (isOwnEnd) this.#error = null;
    else if (!this.#stream) this.#error ??= closedTooEarly();
    const reportClosed = () => this.#handlers?.closed(this.#error);
    if (this.#reader) this.#reader.whenDelivered(reportClosed);
    else reportClosed();
  }

  write(bytes: Bytes): boolean {
    if (this.#isClosed || this.#state === 'ended' || this.#state === 'destroyed') return false;
    this.begin();
    if (this.#stream) {
      if (!this.#stream.writable) return false;
      this.#writtenBytes += lengthOf(bytes);
      return writeTo(this.#stream, bytes);
    }
    this.#writtenBytes += lengthOf(bytes);
    this.#early.push(...piecesOf(bytes));
    this.#earlyBytes += lengthOf(bytes);
    return this.#earlyBytes < this.#input.raw.writableHighWaterMark;
  }

  writePieces(pieces: readonly Uint8Array[]): boolean {
    return this.write(pieces);
  }

  get queuedBytes(): number {
    return this.#earlyBytes + (this.#stream?.writableLength ?? 0);
  }

  get flushedBytes(): number {
    return this.#writtenBytes - this.queuedBytes;
  }

  end(): void {
    if (this.#isClosed || this.#state === 'ended' || this.#state === 'destroyed') return;
    this.begin();
    this.#state = 'ended';
    if (this.#stream) this.#endStream(this.#stream);
  }

  destroy(): void {
    if (this.#state === 'destroyed') return;
    this.#state = 'destroyed';
    const { raw } = this.#input;
    const stream = this.#stream;
    // Once a FIN has been sent, libuv refuses the reset, and the socket would never close.
    if (stream?.writableEnded && stream.writableLength === 0) stream.destroy();
    else resetSocket(raw);
  }

  #endStream(stream: TLSSocket): void {
    stream.end();
    // Keep reading, or the peer's close is never seen. A link that was never opened discards data.
    if (!this.hasUnread) stream.resume();
  }

  #listen(stream: TLSSocket, handlers: LinkHandlers): void {
    const reader = new SocketReader(stream, false, (chunk) => {
      if (this.#state === 'destroyed') return;
      handlers.data(chunk);
      if (this.#isFullTurn(chunk.length)) reader.yieldTurn();
    });
    this.#reader = reader;
    reader.open();
    stream.on('drain', () => this.#drained());
  }

  /** Counts the bytes of a turn, since TLS cuts each read into records of up to 16 KiB. */
  #isFullTurn(length: number): boolean {
    const turn = currentTurn();
    if (turn !== this.#turn) this.#turnBytes = 0;
    this.#turn = turn;
    this.#turnBytes += length;
    return this.#turnBytes >= READ_BYTES;
  }

  #drained(): void {
    if (this.#state !== 'destroyed' && !this.#isClosed) this.#handlers?.drain();
  }
}

/** Reported like a reset, since the written data has not arrived. */
function closedTooEarly(): LinkError {
  return Object.assign(new Error('closed before the TLS handshake finished'), {
    code: 'ECONNRESET',
  });
}
