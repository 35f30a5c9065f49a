/** Evaluates a finished TLS handshake. */
import type { PeerCertificate, TLSSocket } from 'node:tls';
import { PeerChain } from './tls-chain.ts';
import { NO_CERTIFICATE, OTHER_PURPOSE, verdictOn } from './tls-fault.ts';
import type { Trust } from './tls-link.ts';
import { nameProblem } from './tls-names.ts';
import type { TlsCertificates, TlsSettings } from './tls-settings.ts';
import { missingUsage } from './tls-usage.ts';

const EXPORTER_LABEL = 'EXPORTER-chartmesh-1';
const BINDING_BYTES = 32;

/** Never throws. A certificate which cannot be read is not trusted. */
export function trustIn(stream: TLSSocket, settings: TlsSettings): Trust {
  try {
    return examined(stream, settings);
  } catch (error) {
    return mistrust(unreadable(error));
  }
}

function examined(stream: TLSSocket, settings: TlsSettings): Trust {
  const channelBinding = stream.exportKeyingMaterial(
    BINDING_BYTES,
    EXPORTER_LABEL,
    Buffer.alloc(0),
  );
  if (settings.kind === 'anonymous') return { channelBinding, claimProblem: () => null };
  const problem = chainProblem(stream, settings.certificates);
  if (problem) return mistrust(problem);
  const certificate = peerCertificate(stream);
  if (!certificate) return mistrust(NO_CERTIFICATE);
  const chain = new PeerChain(stream, settings.certificates);
  return { channelBinding, chain, claimProblem: (claim) => nameProblem(certificate, claim) };
}

/**
 * Why the peer's certificate chain is invalid, or null. Call it before reading any names, since an
 * attacker may have crafted a certificate that is easy to misparse.
 */
export function chainProblem(stream: TLSSocket, { crl }: TlsCertificates): string | null {
  // A resumed session without a certificate would count as authorized.
  if (stream.isSessionReused()) return NO_CERTIFICATE;
  if (!stream.authorized) return verdictOn(String(stream.authorizationError), crl !== undefined);
  try {
    return missingUsage(stream.getPeerCertificate().ext_key_usage) && verdictOn(OTHER_PURPOSE);
  } catch (error) {
    return unreadable(error);
  }
}

/** Avoids `getPeerX509Certificate`, which returns a server's certificate only on the first call. */
function peerCertificate(stream: TLSSocket): PeerCertificate | null {
  const certificate = stream.getPeerCertificate();
  return 'raw' in certificate ? certificate : null;
}

function unreadable(error: unknown): string {
  return `what TLS says about it cannot be read (${String(error)}). The certificate of the other side is therefore not trusted`;
}

function mistrust(problem: string): Trust {
  return { channelBinding: null, claimProblem: () => problem };
}
