/**
 * Checks the certificates of an open link against new CAs and revocation lists. OpenSSL checks a
 * peer only in a handshake, and would also refuse whatever has expired since then.
 */
import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { TrustAnchors } from '../ports.ts';
import { singleCertificates } from './tls-check.ts';
import { isRevoked } from './tls-revocation.ts';

/** The certificates of a peer that a handshake has verified against `anchors`. */
export class PeerChain {
  /** As DER, from the peer's own certificate up to its CA. */
  readonly #chain: Buffer[] = [];
  readonly #verified: TrustAnchors;
  #last: { readonly anchors: TrustAnchors; readonly isTrusted: boolean } | undefined;

  constructor(stream: TLSSocket, anchors: TrustAnchors) {
    this.#verified = anchors;
    let each: DetailedPeerCertificate | undefined = stream.getPeerCertificate(true);
    // A root is its own issuer.
    for (; each?.raw && !this.#chain.includes(each.raw); each = each.issuerCertificate)
      this.#chain.push(each.raw);
  }

  isTrustedBy(anchors: TrustAnchors): boolean {
    if (this.#last?.anchors !== anchors) this.#last = { anchors, isTrusted: this.#check(anchors) };
    return this.#last.isTrusted;
  }

  #check({ ca, crl = [] }: TrustAnchors): boolean {
    const isNewList = !isDeepStrictEqual(crl, this.#verified.crl ?? []);
    if (isNewList && this.#chain.some((der) => isRevoked(der, crl))) return false;
    if (isDeepStrictEqual(ca, this.#verified.ca)) return true;
    const roots = ca
      .flatMap(singleCertificates)
      .map((pem) => new X509Certificate(pem))
      .filter(({ subject, issuer }) => subject === issuer);
    // A peer may have sent further certificates that the handshake has not used, so each signature
    // on the way to a root is verified again.
    const chain = this.#chain.map((der) => new X509Certificate(der));
    for (const [at, certificate] of chain.entries()) {
      if (roots.some(({ publicKey }) => certificate.verify(publicKey))) return true;
      const issuer = chain[at + 1];
      if (!issuer || !certificate.verify(issuer.publicKey)) break;
    }
    return false;
  }
}
