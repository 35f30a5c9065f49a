/** A TCP proxy between two nodes. Reads whole frames, and can change, repeat or drop them. */
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { joined } from '../../src/codec/bytes.ts';
import { FRAME, FrameReader, frame } from '../../src/wire/framing/frame.ts';
import { decodeHello } from '../../src/wire/handshake/greeting.ts';

const READ_LIMIT_BYTES = 1_048_576;

export interface Passing {
  /** True for a frame sent by the dialling node. */
  readonly isForward: boolean;
  readonly type: number;
  /** Header, body and tag, as sent. */
  readonly bytes: Uint8Array;
  /** The id of the dialling node, as stated in its greeting. */
  readonly dialer: string;
  /** Sends bytes back to the sender of this frame. */
  readonly reflect: (bytes: Uint8Array) => void;
}

/** Returns the bytes to forward instead of a frame. */
export type Meddle = (passing: Passing) => readonly Uint8Array[];

const LET_PASS: Meddle = ({ bytes }) => [bytes];

export class Middleman {
  readonly port: number;
  /**
   * All bytes sent by dialling nodes, by node id. Only the first connection of each node is
   * recorded. Later ones only check whether another node is behind the seed's address, and end
   * after the greeting.
   */
  readonly recorded = new Map<string, Uint8Array[]>();
  meddle: Meddle = LET_PASS;
  /**
   * Once this returns true for a connection, the proxy forwards nothing more on it, not even its
   * closing.
   */
  isCut: (dialer: string) => boolean = () => false;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #targetPort = 0;

  private constructor(server: Server, port: number) {
    this.#server = server;
    this.port = port;
    server.on('connection', (socket) => this.#relay(socket));
  }

  static async listen(): Promise<Middleman> {
    const server = createServer({ noDelay: true }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('there is no port');
    return new Middleman(server, address.port);
  }

  /** Changes the target of the proxy. */
  forwardTo(port: number): void {
    this.#targetPort = port;
  }

  /** Closes the open connections, and keeps accepting new ones. */
  closeConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.closeConnections();
    this.#server.close();
  }

  #relay(inner: Socket): void {
    const outer = connect({ host: '127.0.0.1', port: this.#targetPort, noDelay: true });
    let dialer = '';
    let isCut = false;
    const sent: Uint8Array[] = [];
    const pass = (from: Socket, to: Socket, isForward: boolean) => {
      this.#sockets.add(from);
      const reader = new FrameReader(READ_LIMIT_BYTES);
      from.on('error', () => {});
      from.on('close', () => {
        this.#sockets.delete(from);
        if (!isCut) to.destroy();
      });
      from.on('data', (chunk: Buffer) => {
        reader.push(chunk, (type, pieces) => {
          const body = joined(pieces);
          if (type === FRAME.hello) {
            dialer = decodeHello(body)?.identity.id ?? '';
            if (!this.recorded.has(dialer)) this.recorded.set(dialer, sent);
          }
          isCut ||= this.isCut(dialer);
          if (isCut) return true;
          const bytes = frame(type, body);
          if (isForward) sent.push(bytes);
          const reflect = (back: Uint8Array) => void from.write(back);
          for (const part of this.meddle({ isForward, type, bytes, dialer, reflect })) {
            to.write(part);
          }
          return true;
        });
      });
    };
    pass(inner, outer, true);
    pass(outer, inner, false);
  }
}

export function flipBit(bytes: Uint8Array, at: number): Uint8Array {
  const flipped = new Uint8Array(bytes);
  flipped[at] = (flipped[at] ?? 0) ^ 1;
  return flipped;
}
