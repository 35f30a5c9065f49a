/** The dialling end of a TLS link. TLS begins right after the TCP connection. */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { SecureContext, TLSSocket } from 'node:tls';
import type { Link } from '../ports.ts';
import { refused } from '../wire/handshake/outcome.ts';
import { nodeTls } from './node-tls.ts';
import { endpoint } from './tcp-link.ts';
import { faulty, linkError, OTHER_KIND } from './tls-fault.ts';
import { type TlsEnd, TlsLink } from './tls-link.ts';
import { clientOptions, type TlsSettings } from './tls-settings.ts';
import { chainProblem, trustIn } from './tls-trust.ts';

export function tlsClientLink(
  raw: Socket,
  settings: TlsSettings,
  context: SecureContext,
): Link | null {
  const remote = endpoint(raw.remoteAddress, raw.remotePort);
  const local = endpoint(raw.localAddress, raw.localPort);
  if (!remote || !local || raw.destroyed) return null;
  const begin = (end: TlsEnd) => beginClient(raw, settings, context, end);
  const link = new TlsLink({ raw, remote, local, begin });
  link.begin();
  return link;
}

export function beginClient(
  raw: Duplex,
  settings: TlsSettings,
  context: SecureContext,
  end: TlsEnd,
): void {
  const stream = nodeTls().connect({
    ...clientOptions(settings),
    socket: raw,
    secureContext: context,
  });
  stream.on('error', (error) => end.failed(linkError(error)));
  stream.once('close', () => end.closed());
  stream.once('secureConnect', () => {
    const problem = problemOf(stream, settings);
    if (problem === null) return end.agreed(stream, trustIn(stream, settings));
    end.failed(faulty('certificate', problem));
    // The only bytes ever sent to an untrusted peer. They give its operator the reason.
    stream.end(refused('certificate').send, () => stream.destroy());
  });
}

/** Why this server must not be sent anything, or null. Its certificate's name is checked later. */
function problemOf(stream: TLSSocket, settings: TlsSettings): string | null {
  if (settings.kind === 'certificates') return chainProblem(stream, settings.certificates);
  // A handshake with the pre-shared key is reported as a reused session. If it is not, the server
  // has used a certificate instead of the key.
  return stream.isSessionReused() ? null : OTHER_KIND;
}
