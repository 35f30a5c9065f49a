/** The accepting end of a TLS link. TLS begins when the owner opens the link. */
import type { Socket } from 'node:net';
import type { Server } from 'node:tls';
import type { Link, LinkError, SocketAddress } from '../ports.ts';
import { nodeTls } from './node-tls.ts';
import { endpoint } from './tcp-link.ts';
import { linkError } from './tls-fault.ts';
import { type TlsEnd, TlsLink } from './tls-link.ts';
import { serverOptions, type TlsSettings } from './tls-settings.ts';
import { trustIn } from './tls-trust.ts';

/** The fatal alert "protocol version". It shows a plaintext client that this server speaks TLS. */
const ALERT = Buffer.from([0x15, 0x03, 0x01, 0x00, 0x02, 0x02, 0x46]);

interface Waiting {
  readonly raw: Socket;
  readonly end: TlsEnd;
  /** Those with which the handshake has begun. */
  readonly settings: TlsSettings;
}

/**
 * Terminates TLS for the sockets of a TCP listener, and never listens itself. It uses a server of
 * node:tls, because only that verifies the certificate of a client.
 */
export class TlsTerminator {
  readonly #server: Server;
  #settings: TlsSettings;
  /**
   * The sockets in a TLS handshake, by both addresses, since the server does not pass them back.
   */
  readonly #waiting = new Map<string, Waiting>();

  constructor(settings: TlsSettings) {
    this.#settings = settings;
    this.#server = nodeTls().createServer(serverOptions(settings));
    this.#server.on('secureConnection', (stream) => {
      const waiting = this.#take(stream);
      if (!waiting) {
        stream.destroy();
        return;
      }
      const { end, settings } = waiting;
      stream.on('error', (error) => end.failed(linkError(error)));
      stream.once('close', () => end.closed());
      end.agreed(stream, trustIn(stream, settings));
    });
    this.#server.on('tlsClientError', (error, stream) => this.#failed(linkError(error), stream));
  }

  /** Existing links keep their settings. */
  replace(settings: TlsSettings): void {
    this.#server.setSecureContext(serverOptions(settings));
    this.#settings = settings;
  }

  link(raw: Socket): Link | null {
    const remote = endpoint(raw.remoteAddress, raw.remotePort);
    const local = endpoint(raw.localAddress, raw.localPort);
    if (!remote || !local || raw.destroyed) return null;
    // Disable Nagle's algorithm now: the TLS handshake sends several messages in a row.
    raw.setNoDelay(true);
    // Installed first: an `error` event without a listener would end the process.
    raw.on('error', () => {});
    const begin = (end: TlsEnd) => this.#begin(raw, { remote, local }, end);
    const link = new TlsLink({ raw, remote, local, begin });
    raw.once('close', () => {
      if (!link.isAgreed) link.closed();
    });
    return link;
  }

  #begin(raw: Socket, ends: { remote: SocketAddress; local: SocketAddress }, end: TlsEnd): void {
    const key = keyOf(ends.remote, ends.local);
    this.#waiting.set(key, { raw, end, settings: this.#settings });
    raw.once('close', () => {
      if (this.#waiting.get(key)?.raw === raw) this.#waiting.delete(key);
    });
    this.#server.emit('connection', raw);
  }

  #take(stream: Socket): Waiting | undefined {
    const remote = endpoint(stream.remoteAddress, stream.remotePort);
    const local = endpoint(stream.localAddress, stream.localPort);
    if (!remote || !local) return undefined;
    const key = keyOf(remote, local);
    const waiting = this.#waiting.get(key);
    this.#waiting.delete(key);
    return waiting;
  }

  #failed(error: LinkError, stream: Socket): void {
    const waiting = this.#take(stream);
    waiting?.end.failed(error);
    if (error.fault === 'plaintext') waiting?.raw.write(ALERT);
  }
}

function keyOf(remote: SocketAddress, local: SocketAddress): string {
  return `${remote.host} ${remote.port} ${local.host} ${local.port}`;
}
