/** Validates the option `tls` of `start`, and the argument of `setTls`. */

import { isOptionsObject, refuseUnknown } from '../../actors/arguments.ts';
import { isBytes } from '../../codec/realm.ts';
import { InvalidClusterConfigError, preview } from '../../errors.ts';
import { certificatesProblem } from '../../transport/tls-check.ts';
import type { TlsCertificates, TlsSettings } from '../../transport/tls-settings.ts';

export type Pem = string | Uint8Array;

/**
 * Mutual TLS 1.3: every node has a certificate, and checks the certificates of its peers.
 *
 * Both sides check that the peer's certificate is valid today and belongs to that node. Otherwise
 * the connection is refused with the reason `certificate`. The same happens if only one side has a
 * certificate. `start` and `setTls` warn with `CHARTMESH_TLS_CERTIFICATE` if this node's own
 * certificate has expired, is not valid yet, or is for another node.
 */
export interface TlsOptions {
  /**
   * The node's private key, as PEM.
   *
   * Prefer an elliptic-curve key. The node computes a signature for every incoming connection, even
   * an unauthenticated one, and RSA makes that expensive.
   */
  readonly key: Pem;
  /**
   * The node's certificate as PEM, followed by any intermediate certificates. It is used for both
   * incoming and outgoing connections. It must name the node's host, or contain the URI
   * `chartmesh://<clusterName>/<nodeName>`.
   *
   * The certificate may give the host as a DNS name or an IP address. The names in a `chartmesh://`
   * URI must be percent-encoded. The `nodeName` of a guest is `guest` by default. If the
   * certificate has an `extendedKeyUsage` extension, it must allow `serverAuth` and `clientAuth`.
   */
  readonly cert: Pem;
  /**
   * The CA that signs the certificates of all nodes. To rotate the CA, list both old and new.
   *
   * The CAs of the operating system are never trusted.
   */
  readonly ca: Pem | readonly Pem[];
  /** The passphrase of an encrypted key. */
  readonly passphrase?: string | undefined;
  /**
   * Certificate revocation lists, as PEM.
   *
   * If you set `crl`, it must contain a current list for every CA in the chain. A CA certificate
   * that has `keyUsage` must include `cRLSign`. With an expired list the node refuses all peers;
   * `start` and `setTls` warn of that with `CHARTMESH_TLS_CRL`.
   * `openssl crl -inform der -in ca.crl.der -out ca.crl` converts DER to PEM.
   */
  readonly crl?: Pem | readonly Pem[] | undefined;
}

const OPTIONS: readonly (keyof TlsOptions)[] = ['key', 'cert', 'ca', 'passphrase', 'crl'];

/** Validates the option `tls`. Returns null for plain TCP. */
export function parseTls(input: unknown): TlsSettings | null {
  if (input === undefined || input === false) return null;
  if (input === true) return { kind: 'anonymous' };
  return { kind: 'certificates', certificates: parseCertificates(input) };
}

/** Throws InvalidClusterConfigError. Its reason never contains the key. */
export function parseCertificates(input: unknown): TlsCertificates {
  if (!isOptionsObject(input)) {
    const rule = 'tls must be true or an object with key, cert and ca';
    throw new InvalidClusterConfigError(`${rule}, got ${preview(input)}`);
  }
  refuseUnknown('tls option', input, OPTIONS);
  const passphrase: unknown = Reflect.get(input, 'passphrase');
  if (passphrase !== undefined && typeof passphrase !== 'string') refuse('passphrase', 'a string');
  const crl = Reflect.get(input, 'crl') === undefined ? undefined : list(input, 'crl');
  const [key, cert] = [pem(input, 'key'), pem(input, 'cert')];
  const certificates = { key, cert, ca: list(input, 'ca'), passphrase, crl };
  const problem = certificatesProblem(certificates);
  if (problem) throw new InvalidClusterConfigError(problem);
  return certificates;
}

function pem(input: object, name: keyof TlsOptions): string {
  return (
    pemString(Reflect.get(input, name)) ?? refuse(name, 'PEM data, as a string or a Uint8Array')
  );
}

function list(input: object, name: keyof TlsOptions): readonly string[] {
  const value: unknown = Reflect.get(input, name);
  const values: readonly unknown[] = Array.isArray(value) ? value : [value];
  const texts = values.map(pemString).filter((text) => text !== null);
  if (texts.length > 0 && texts.length === values.length) return texts;
  return refuse(name, 'PEM data, or an array of PEM data');
}

/** Returns PEM data as a string, or null if it is invalid. The caller may reuse its buffer. */
function pemString(value: unknown): string | null {
  if (typeof value === 'string' && value !== '') return value;
  return isBytes(value) && value.length > 0 ? Buffer.from(value).toString() : null;
}

function refuse(name: keyof TlsOptions, rule: string): never {
  throw new InvalidClusterConfigError(`tls.${name} must be ${rule}`);
}
