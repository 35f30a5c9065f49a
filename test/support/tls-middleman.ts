/** A proxy between two nodes. It terminates TLS on both sides, and forwards the decrypted data. */
import { once } from 'node:events';
import { connect as connectPlain, createServer as createPlainServer, type Server } from 'node:net';
import { connect, createServer } from 'node:tls';
import {
  clientOptions,
  secureContext,
  serverOptions,
  type TlsSettings,
} from '../../src/transport/tls-settings.ts';

export class TlsMiddleman {
  readonly port: number;
  readonly #server: Server;
  readonly #read: string[] = [];

  private constructor(server: Server, port: number) {
    this.#server = server;
    this.port = port;
  }

  /**
   * Starts a proxy in front of a port. If `settings` is null, it forwards the bytes unchanged, like
   * a harmless proxy.
   */
  static async before(targetPort: number, settings: TlsSettings | null): Promise<TlsMiddleman> {
    const target = { host: '127.0.0.1', port: targetPort };
    const server = settings ? createServer(serverOptions(settings)) : createPlainServer();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('there is no port');
    const middleman = new TlsMiddleman(server, address.port);
    server.on(settings ? 'secureConnection' : 'connection', (inner) => {
      const outer = settings
        ? connect({
            ...target,
            ...clientOptions(settings),
            secureContext: secureContext(settings),
          })
        : connectPlain(target);
      for (const socket of [inner, outer]) {
        socket.on('error', () => {});
        socket.on('data', (chunk: Buffer) => middleman.#read.push(chunk.toString('latin1')));
      }
      inner.pipe(outer).pipe(inner);
      inner.once('close', () => outer.destroy());
      outer.once('close', () => inner.destroy());
    });
    return middleman;
  }

  /**
   * All forwarded data as the proxy saw it, which is decrypted only if the proxy terminates TLS.
   */
  get read(): string {
    return this.#read.join('');
  }

  close(): void {
    this.#server.close();
  }
}
