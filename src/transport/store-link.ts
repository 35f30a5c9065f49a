/**
 * A link over numbered packets. A duplicate packet is dropped, and a missing one resets the link.
 */
import { STORE_LINKS } from '../limits.ts';
import type { Clock, Link, LinkHandlers, SocketAddress } from '../ports.ts';
import { READ_BYTES } from './shared-buffer.ts';
import { NO_DATA, PACKET, type Packet } from './store-packet.ts';
import { TimeSlices } from './time-slices.ts';

export interface LinkOwner {
  /** Called when the link has something to send. */
  wake(): void;
  readonly clock: Clock;
  /** Shared by all links of the network. */
  readonly slices: TimeSlices;
}

export class StoreLink implements Link {
  readonly remote: SocketAddress;
  readonly local: SocketAddress;
  readonly channelBinding = null;
  queuedBytes = 0;
  flushedBytes = 0;
  isClosed = false;
  readonly #owner: LinkOwner;
  #slices: TimeSlices;
  /** The type of a packet that must be sent even without data. */
  #due: number | null;
  #handlers: LinkHandlers | null = null;
  /** Handler calls that wait for `open`, or for a time slice. The window bounds their data. */
  readonly #calls: ((handlers: LinkHandlers) => void)[] = [];
  readonly #callNext = () => {
    if (this.#handlers === null) return false;
    this.#calls.shift()?.(this.#handlers);
    return this.hasUnread;
  };
  #queue: Uint8Array[] = [];
  #sentPackets = 0;
  #receivedPackets = 0;
  #readBytes = 0;
  /** Equals `#readBytes` unless the link is paused. The peer's send window starts here. */
  #consumedBytes = 0;
  #acknowledgedBytes = 0;
  #isPaused = false;
  #peerReadBytes = 0;
  #needsDrain = false;
  #end: 'open' | 'wanted' | 'sent' = 'open';
  #hasPeerEnded = false;

  /** `first` is the type of the packet with which this side opens the link. */
  constructor(local: SocketAddress, remote: SocketAddress, first: number, owner: LinkOwner) {
    this.local = local;
    this.remote = remote;
    this.#due = first;
    this.#owner = owner;
    this.#slices = owner.slices;
  }

  get hasUnread(): boolean {
    return this.#calls.length > 0;
  }

  get isEnding(): boolean {
    return this.#end !== 'open';
  }

  claimProblem(): null {
    return null;
  }

  hurry(): void {
    const { clock } = this.#owner;
    this.#slices = new TimeSlices(clock);
    clock.endOfTurn(() => this.#slices.read(this.#callNext));
  }

  keep(): void {
    // There is no socket to configure.
  }

  open(handlers: LinkHandlers): void {
    this.#owner.clock.endOfTurn(() => {
      this.#handlers = handlers;
      this.#slices.read(this.#callNext);
    });
  }

  write(bytes: Uint8Array): boolean {
    if (this.isClosed || this.#end !== 'open') return false;
    this.#queue.push(bytes);
    this.queuedBytes += bytes.length;
    this.#owner.wake();
    this.#needsDrain ||= this.queuedBytes >= STORE_LINKS.packetBytes;
    return !this.#needsDrain;
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#consume();
  }

  end(): void {
    if (this.#end === 'open') this.#end = 'wanted';
    this.#owner.wake();
  }

  destroy(): void {
    this.#reset(null);
  }

  /** Asks the peer for a packet, so that both sides notice if earlier packets were lost. */
  probe(): void {
    if (!this.isClosed) this.#due ??= PACKET.probe;
  }

  /** Returns the next packet to send, if there is one. */
  take(): Packet | null {
    const window = STORE_LINKS.windowBytes - (this.flushedBytes - this.#peerReadBytes);
    const data = this.#dequeue(Math.min(STORE_LINKS.packetBytes, window));
    const ends = !this.isClosed && this.#end === 'wanted' && this.queuedBytes === 0;
    const type = ends ? PACKET.end : (this.#due ?? (data.length > 0 ? PACKET.data : null));
    if (type === null) return null;
    this.#due = null;
    this.#acknowledgedBytes = this.#consumedBytes;
    if (ends) this.#end = 'sent';
    if (ends && this.#hasPeerEnded) this.#close(null);
    if (this.#needsDrain && this.queuedBytes === 0) {
      this.#needsDrain = false;
      this.#owner.clock.endOfTurn(() => this.isClosed || this.#handlers?.drain());
    }
    return { type, sequence: this.#sentPackets++, readBytes: this.#consumedBytes, data };
  }

  receive({ type, sequence, readBytes, data }: Packet): void {
    if (this.isClosed) return;
    if (type === PACKET.reset) return this.#close(resetError('the peer has reset the link'));
    if (sequence < this.#receivedPackets) return;
    if (sequence > this.#receivedPackets) return this.#reset(resetError('the store lost a packet'));
    this.#receivedPackets += 1;
    this.#peerReadBytes = readBytes;
    if (type === PACKET.probe) this.#due ??= PACKET.data;
    // A piece is as large as one read of a socket, so that it blocks the process no longer.
    for (let at = 0; at < data.length; at += READ_BYTES) {
      this.#deliver(data.subarray(at, at + READ_BYTES));
    }
    if (type !== PACKET.end) return;
    this.#hasPeerEnded = true;
    if (this.#end === 'sent') this.#close(null);
    else this.end();
  }

  #deliver(piece: Uint8Array): void {
    this.#call((handlers) => {
      this.#readBytes += piece.length;
      this.#consume();
      handlers.data(piece);
    });
  }

  #consume(): void {
    if (this.#isPaused || this.isClosed) return;
    this.#consumedBytes = this.#readBytes;
    if (this.#consumedBytes - this.#acknowledgedBytes < STORE_LINKS.windowBytes / 2) return;
    this.#due ??= PACKET.data;
    this.#owner.wake();
  }

  #dequeue(maxBytes: number): Uint8Array {
    const pieces: Uint8Array[] = [];
    let size = 0;
    for (let piece = this.#queue[0]; piece && size < maxBytes; piece = this.#queue[0]) {
      const part = piece.subarray(0, maxBytes - size);
      if (part.length === piece.length) this.#queue.shift();
      else this.#queue[0] = piece.subarray(part.length);
      pieces.push(part);
      size += part.length;
    }
    this.queuedBytes -= size;
    this.flushedBytes += size;
    return size === 0 ? NO_DATA : Buffer.concat(pieces, size);
  }

  #call(call: (handlers: LinkHandlers) => void): void {
    this.#calls.push(call);
    this.#slices.read(this.#callNext);
  }

  #reset(error: Error | null): void {
    if (this.isClosed) return;
    this.#close(error);
    this.#due = PACKET.reset;
    this.#owner.wake();
  }

  #close(error: Error | null): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#due = null;
    this.#queue = [];
    this.queuedBytes = 0;
    this.#owner.clock.endOfTurn(() => this.#call((handlers) => handlers.closed(error)));
  }
}

function resetError(message: string): Error {
  return Object.assign(new Error(message), { code: 'ECONNRESET' });
}
