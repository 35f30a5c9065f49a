/** The settings of encrypted links, and the options of node:tls for them. */
import { constants } from 'node:crypto';
import type { SecureContext, SecureContextOptions, TlsOptions } from 'node:tls';
import { nodeTls } from './node-tls.ts';
import { singleLists } from './tls-revocation.ts';

/** PEM strings. `ca` may hold several CAs, so that one can replace another. */
export interface TlsCertificates {
  readonly key: string;
  /** The certificate of the node, then the intermediate certificates up to the CA. */
  readonly cert: string;
  readonly ca: readonly string[];
  readonly crl?: readonly string[] | undefined;
  readonly passphrase?: string | undefined;
}

/** Certificates on both sides, or encryption without certificates. */
export type TlsSettings =
  | { readonly kind: 'certificates'; readonly certificates: TlsCertificates }
  | { readonly kind: 'anonymous' };

/**
 * A pre-shared key that is deliberately not secret. TLS without certificates needs one to start the
 * exchange of ephemeral keys. A key derived from the cluster's secret would let an eavesdropper
 * guess that secret offline. All protection therefore comes from that exchange, which OpenSSL
 * requires with a pre-shared key unless `SSL_OP_ALLOW_NO_DHE_KEX` is set.
 */
const PUBLIC_PSK = Buffer.from('chartmesh/1 public key of no one');
const PUBLIC_IDENTITY = 'chartmesh/1';

const COMMON = {
  minVersion: 'TLSv1.3',
  maxVersion: 'TLSv1.3',
  // A resumed session would skip the check of the certificate.
  secureOptions: constants.SSL_OP_NO_TICKET,
} as const;

const ANONYMOUS: SecureContextOptions = {
  ...COMMON,
  // A pre-shared key from a callback works only with SHA-256.
  ciphers: 'TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256',
  ecdhCurve: 'X25519',
};

function contextOptions(settings: TlsSettings): SecureContextOptions {
  if (settings.kind === 'anonymous') return ANONYMOUS;
  const { key, cert, ca, crl, passphrase } = settings.certificates;
  return {
    ...COMMON,
    key,
    cert,
    ca: [...ca],
    ...(crl && { crl: crl.flatMap(singleLists) }),
    ...(passphrase !== undefined && { passphrase }),
  };
}

/** A cache, since parsing keys and certificates takes as long as a handshake. */
const contexts = new WeakMap<TlsCertificates, SecureContext>();

/** Throws for keys and certificates which OpenSSL cannot use. */
export function secureContext(settings: TlsSettings): SecureContext {
  if (settings.kind === 'anonymous') return nodeTls().createSecureContext(ANONYMOUS);
  const { certificates } = settings;
  return contexts.getOrInsertComputed(certificates, () =>
    nodeTls().createSecureContext(contextOptions(settings)),
  );
}

export function serverOptions(settings: TlsSettings): TlsOptions {
  if (settings.kind === 'certificates') {
    // node:tls would refuse a client without a reason. `claimProblem` of the link gives the reason.
    return { ...contextOptions(settings), requestCert: true, rejectUnauthorized: false };
  }
  return {
    ...contextOptions(settings),
    pskCallback: (_socket, identity) => (identity === PUBLIC_IDENTITY ? PUBLIC_PSK : null),
  };
}

export function clientOptions(settings: TlsSettings) {
  const common = {
    // The link decides, and sends the reason of a refusal to the peer.
    rejectUnauthorized: false,
    // Only the handshake above TLS reveals which node the certificate must name.
    checkServerIdentity: () => undefined,
  };
  return settings.kind === 'certificates'
    ? common
    : { ...common, pskCallback: () => ({ psk: PUBLIC_PSK, identity: PUBLIC_IDENTITY }) };
}
