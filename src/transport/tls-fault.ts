/** Describes TLS errors for the operator. */
import type { LinkError, LinkFault } from '../ports.ts';

const UNKNOWN_CA = 'was issued by a CA that is not in `tls.ca` of this node';

/** OpenSSL reports both cases alike: the chain ends without a known CA. */
const UNKNOWN_OR_INCOMPLETE =
  `${UNKNOWN_CA}, or its intermediate certificates are missing: check that its \`tls.cert\` ` +
  'includes them';

export const OTHER_PURPOSE = 'INVALID_PURPOSE';

/** Problems of this node's own revocation lists, with which it refuses every peer. */
const OWN_LISTS: ReadonlyMap<string, string> = new Map([
  ['CRL_HAS_EXPIRED', 'a list in it has expired: pass a current one to `setTls`'],
  ['CRL_NOT_YET_VALID', 'a list in it is not valid yet: check the clock of this host'],
  ['UNABLE_TO_GET_CRL', 'it holds no list of that CA: with `tls.crl`, every CA needs one'],
  ['CRL_SIGNATURE_FAILURE', 'a list in it was not signed by the CA that it names'],
  ['UNABLE_TO_DECRYPT_CRL_SIGNATURE', 'the signature of a list in it cannot be read'],
]);

/** The verdicts of OpenSSL on the certificate of the peer. */
const VERDICTS: ReadonlyMap<string, string> = new Map([
  ['CERT_HAS_EXPIRED', 'has expired: renew it, and check the clocks of both hosts'],
  ['CERT_NOT_YET_VALID', 'is not valid yet: check the clocks of both hosts'],
  ['CERT_REVOKED', 'has been revoked'],
  [OTHER_PURPOSE, 'is for another purpose: it needs both serverAuth and clientAuth'],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', UNKNOWN_OR_INCOMPLETE],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', UNKNOWN_OR_INCOMPLETE],
  ['SELF_SIGNED_CERT_IN_CHAIN', UNKNOWN_CA],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', UNKNOWN_CA],
  ['CERT_SIGNATURE_FAILURE', UNKNOWN_CA],
]);

export const NO_CERTIFICATE = 'it presented no certificate: give it a `tls.cert`';

const NONE_OR_NO_ROOT =
  'it presented no certificate, or `tls.ca` of this node has an intermediate CA without its ' +
  "root CA: check the peer's `tls.cert` and this node's `tls.ca`";

export const OTHER_KIND =
  'one side has certificates and the other has `tls: true`: use the same form of `tls` on both';

const NOT_ACCEPTED = "it does not accept this node's certificate: its log says why";

/**
 * node:tls reports this code if the peer has no certificate, and OpenSSL reports it for a chain
 * without a root.
 */
const NO_ISSUER = 'UNABLE_TO_GET_ISSUER_CERT';

/** node:tls reports this for all errors without a name, such as KEYUSAGE_NO_CRL_SIGN. */
const UNNAMED = 'UNSPECIFIED';

const UNNAMED_WITH_LISTS =
  `its certificate was not accepted, and TLS does not say why (${UNNAMED}): if this node has ` +
  '`tls.crl`, the keyUsage of a CA must include cRLSign';

export function verdictOn(code: string, hasLists = false): string {
  if (code === UNNAMED && hasLists) return UNNAMED_WITH_LISTS;
  if (code === NO_ISSUER) return NONE_OR_NO_ROOT;
  const ownFault = OWN_LISTS.get(code);
  if (ownFault) return `no certificate can be checked by \`tls.crl\` of this node: ${ownFault}`;
  return `its certificate ${VERDICTS.get(code) ?? `was not accepted (${code})`}`;
}

/** The errors that mean that the peer's first bytes are not a TLS record. */
const PLAINTEXT: ReadonlySet<string> = new Set([
  'ERR_SSL_WRONG_VERSION_NUMBER',
  'ERR_SSL_HTTP_REQUEST',
  'ERR_SSL_HTTPS_PROXY_REQUEST',
  'ERR_SSL_UNKNOWN_PROTOCOL',
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
  'ERR_SSL_RECORD_LAYER_FAILURE',
]);

const NO_COMMON_KIND: ReadonlySet<string> = new Set([
  'ERR_SSL_NO_SHARED_CIPHER',
  'ERR_SSL_NO_SUITABLE_SIGNATURE_ALGORITHM',
  'ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE',
  // The same alert, as OpenSSL 3.2 and later name it.
  'ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE',
]);

const HANDSHAKE_ALERT = /ALERT_(?:(?:NO|BAD|UNSUPPORTED)_CERTIFICATE|CERTIFICATE_|UNKNOWN_CA)/;

/** Converts an error of node:tls to a link error. An unknown error stays unchanged. */
export function linkError(error: Error & { readonly code?: unknown }): LinkError {
  const code = typeof error.code === 'string' ? error.code : '';
  if (PLAINTEXT.has(code)) {
    return faulty('plaintext', 'this node speaks TLS, and the other side does not', error);
  }
  if (VERDICTS.has(code)) return faulty('certificate', verdictOn(code), error);
  if (NO_COMMON_KIND.has(code)) return faulty('certificate', OTHER_KIND, error);
  if (HANDSHAKE_ALERT.test(code)) return faulty('certificate', NOT_ACCEPTED, error);
  if (code.startsWith('ERR_SSL_')) return faulty('protocol', `TLS failed (${code})`, error);
  return error;
}

export function faulty(fault: LinkFault, message: string, cause?: Error): LinkError {
  return Object.assign(new Error(message, cause && { cause }), { fault });
}
