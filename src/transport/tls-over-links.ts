/** TLS 1.3 over the links of a network that has no sockets. */
import { Duplex } from 'node:stream';
import type { Link, Network } from '../ports.ts';
import { nodeTls } from './node-tls.ts';
import { beginClient } from './tls-client.ts';
import { linkError } from './tls-fault.ts';
import { type TlsEnd, TlsLink } from './tls-link.ts';
import { secureContext, serverOptions, type TlsSettings } from './tls-settings.ts';
import { trustIn } from './tls-trust.ts';

/** `settings` is called for each new link, since certificates may be replaced. */
export function tlsOverLinks(network: Network, settings: () => TlsSettings): Network {
  return {
    dial: (to, done) =>
      network.dial(to, (dialled) => {
        if (!dialled.ok) return done(dialled);
        const link = secured(dialled.link, (raw, end) => {
          const present = settings();
          beginClient(raw, present, secureContext(present), end);
        });
        link.begin();
        done({ ok: true, link });
      }),
    listen: (at, handlers) =>
      network.listen(at, {
        ...handlers,
        link: (plain) =>
          handlers.link(secured(plain, (raw, end) => beginServer(raw, settings(), end))),
      }),
  };
}

function secured(plain: Link, begin: (raw: Duplex, end: TlsEnd) => void): TlsLink {
  const raw = new LinkStream(plain);
  const { remote, local } = plain;
  const end: TlsEnd = {
    agreed: (stream, trust) => {
      // Like a socket, the stream closes when its peer has ended it.
      stream.allowHalfOpen = false;
      link.agreed(stream, trust);
    },
    failed: (error) => link.failed(error),
    closed: () => {
      raw.destroy();
      link.closed();
    },
  };
  const link = new TlsLink({ raw, remote, local, begin: () => begin(raw, end) });
  raw.once('end', () => link.isAgreed || raw.destroy());
  raw.on('error', (error) => link.failed(error));
  raw.once('close', () => {
    if (!link.isAgreed) link.closed();
  });
  return link;
}

/**
 * Creates a TLS server for one link. A shared server could not distinguish the streams, because
 * they have no socket addresses.
 */
function beginServer(raw: Duplex, settings: TlsSettings, end: TlsEnd): void {
  const server = nodeTls().createServer(serverOptions(settings));
  server.on('secureConnection', (stream) => {
    stream.on('error', (error) => end.failed(linkError(error)));
    stream.once('close', () => end.closed());
    end.agreed(stream, trustIn(stream, settings));
  });
  server.on('tlsClientError', (error) => {
    end.failed(linkError(error));
    // Ending instead of resetting lets the alert reach the client.
    raw.end().resume();
  });
  server.emit('connection', raw);
}

/** A link as the stream that node:tls needs. */
class LinkStream extends Duplex {
  readonly #link: Link;
  #whenDrained: (() => void) | null = null;

  constructor(link: Link) {
    // The stream must stay open until TLS has delivered the last data.
    super({ autoDestroy: false });
    this.#link = link;
    link.open({
      data: (chunk) => {
        if (!this.push(chunk)) link.setPaused?.(true);
      },
      drain: () => this.#drained(),
      closed: (error) => {
        if (error) return void this.destroy(error);
        this.push(null);
        this.#drained();
      },
    });
  }

  override _read(): void {
    this.#link.setPaused?.(false);
  }

  override _write(chunk: Uint8Array, _: string, done: () => void): void {
    // A link that has ended drops the chunk, and never drains.
    if (this.#link.write(chunk) || this.#link.queuedBytes === 0) done();
    else this.#whenDrained = done;
  }

  override _final(done: () => void): void {
    this.#link.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // Like a closed socket, the link still sends what was written.
    this.#link.end();
    done(error);
  }

  hurry(): void {
    this.#link.hurry?.();
  }

  setKeepAlive(): void {
    this.#link.keep();
  }

  resetAndDestroy(): void {
    this.#link.destroy();
    this.destroy();
  }

  #drained(): void {
    const done = this.#whenDrained;
    this.#whenDrained = null;
    done?.();
  }
}
