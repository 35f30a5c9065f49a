import type { Link, LinkHandlers, SocketAddress } from '../../ports.ts';
import type { NodeClock } from '../clock/node-clock.ts';
import type { Path } from './memory-path.ts';
import { Pipe, type PipeEnd } from './memory-pipe.ts';

/** When more than this many bytes are queued, `write` returns false. */
const HIGH_WATER_BYTES = 65_536;

interface MemoryLinkInput extends Pick<MemoryLink, 'remote' | 'local' | 'clock' | 'pace'> {
  /** Called when the link has ended on this side. */
  readonly onClosed: () => void;
}

/** One end of a connection. Behaves like a socket. */
export class MemoryLink implements Link, PipeEnd {
  readonly remote: SocketAddress;
  readonly local: SocketAddress;
  readonly clock: NodeClock;
  readonly channelBinding = null;
  readonly hasUnread = false;
  readonly pace: PipeEnd['pace'];
  readonly #onClosed: () => void;
  #pipes: { readonly out: Pipe; readonly in: Pipe } | null = null;
  #handlers: LinkHandlers | null = null;
  #state: 'alive' | 'dead' | 'closed' = 'alive';
  #error: Error | null = null;
  #ended = false;
  #finSent = false;
  #finReceived = false;
  #wantsDrain = false;

  constructor({ remote, local, clock, pace, onClosed }: MemoryLinkInput) {
    this.remote = remote;
    this.local = local;
    this.clock = clock;
    this.pace = pace;
    this.#onClosed = onClosed;
  }

  keep(): void {}

  claimProblem(): null {
    return null;
  }

  /**
   * Joins both ends of a new connection. `there` is the path to the other end, and `back` is the
   * return path.
   */
  connect(other: MemoryLink, there: Path, back: Path): void {
    const outward = new Pipe(there, back, this, other);
    const inward = new Pipe(back, there, other, this);
    this.#pipes = { out: outward, in: inward };
    other.#pipes = { out: inward, in: outward };
  }

  open(handlers: LinkHandlers): void {
    this.#handlers = handlers;
    if (this.#state === 'closed') this.clock.deliver(() => handlers.closed(this.#error));
    else this.#pipes?.in.planRead();
  }

  write(bytes: Uint8Array): boolean {
    const out = this.#pipes?.out;
    if (!out || this.#ended || this.#state !== 'alive') return false;
    if (bytes.length === 0) return !this.#wantsDrain;
    const full = out.queuedBytes + bytes.length > HIGH_WATER_BYTES;
    this.#wantsDrain ||= full;
    out.write(bytes);
    return !full;
  }

  get queuedBytes(): number {
    return this.#pipes?.out.queuedBytes ?? 0;
  }

  get flushedBytes(): number {
    return this.#pipes?.out.flushedBytes ?? 0;
  }

  end(): void {
    if (this.#ended || this.#state !== 'alive') return;
    this.#ended = true;
    this.#pipes?.out.end();
    // The link has to read in order to see the remote FIN. If it has no handlers, it discards the
    // data before the FIN.
    this.#pipes?.in.planRead();
  }

  destroy(): void {
    if (this.#state !== 'alive') return;
    this.#pipes?.out.reset();
    this.#close(null);
  }

  /** The process has ended, so no handler runs. With `reset`, the kernel resets the connection. */
  abandon(reset: boolean): void {
    if (this.#state !== 'alive') return;
    if (reset) this.#pipes?.out.reset();
    else this.#pipes?.out.discard();
    this.#handlers = null;
    this.#state = 'closed';
    this.#pipes?.in.stopReading();
  }

  /** The pipes of this link (one for each direction) that use `path`. */
  pipesOver(path: Path): readonly Pipe[] {
    return Object.values(this.#pipes ?? {}).filter((pipe) => pipe.path === path);
  }

  get reading(): boolean {
    return this.#handlers !== null || this.#ended || this.#state !== 'alive';
  }

  receiveData(bytes: Uint8Array): void {
    if (this.#state === 'alive') this.#handlers?.data(bytes);
  }

  receiveFin(): void {
    this.#finReceived = true;
    // The end of one direction ends the connection, as half-open connections do not exist here.
    this.end();
    this.#closeWhenBothEnded();
  }

  receiveReset(): void {
    this.#fail('ECONNRESET');
  }

  timedOut(): void {
    this.#fail('ETIMEDOUT');
  }

  flushed(ended: boolean): void {
    if (this.#wantsDrain) {
      this.#wantsDrain = false;
      this.clock.deliver(() => {
        if (this.#state === 'alive') this.#handlers?.drain();
      });
    }
    if (!ended) return;
    this.#finSent = true;
    this.#closeWhenBothEnded();
  }

  #fail(code: string): void {
    if (this.#state !== 'alive') return;
    this.#pipes?.out.discard();
    this.#close(systemError(code, `read ${code}`));
  }

  #closeWhenBothEnded(): void {
    if (this.#finSent && this.#finReceived && this.#state === 'alive') this.#close(null);
  }

  #close(error: Error | null): void {
    this.#state = 'dead';
    this.#error = error;
    this.#pipes?.in.stopReading();
    this.#onClosed();
    this.clock.deliver(() => {
      if (this.#state !== 'dead') return;
      this.#state = 'closed';
      this.#handlers?.closed(error);
    });
  }
}

/** Creates an error in the form that Node.js uses for a failed system call. */
export function systemError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
