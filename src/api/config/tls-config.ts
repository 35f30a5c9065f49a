/** The option `tls`, for `start` and `setTls`. */

import { isBytes } from '../../codec/realm.ts';
import { InvalidClusterConfigError, preview } from '../../errors.ts';
import { certificatesProblem } from '../../transport/tls-check.ts';
import type { TlsCertificates, TlsSettings } from '../../transport/tls-settings.ts';
import { isOptionsObject, refuseUnknown } from './arguments.ts';

export type Pem = string | Uint8Array;

/** Mutual TLS 1.3: every node has a certificate, and checks the certificates of its peers. */
export interface TlsOptions {
  /** The node's private key, as PEM. */
  readonly key: Pem;
  /**
   * The node's certificate as PEM, for servers and clients alike, followed by intermediates. It
   * names the node's host, or has the URI `chartmesh://<clusterName>/<nodeName>`.
   */
  readonly cert: Pem;
  /** The CA that signs the certificates of all nodes. To rotate the CA, list both old and new. */
  readonly ca: Pem | readonly Pem[];
  /** The passphrase of an encrypted key. */
  readonly passphrase?: string | undefined;
  /** Certificate revocation lists, as PEM. */
  readonly crl?: Pem | readonly Pem[] | undefined;
}

const OPTIONS: readonly (keyof TlsOptions)[] = ['key', 'cert', 'ca', 'passphrase', 'crl'];

/** Null: plain TCP. */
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
  return textOf(Reflect.get(input, name)) ?? refuse(name, 'PEM data, as a string or a Uint8Array');
}

function list(input: object, name: keyof TlsOptions): readonly string[] {
  const value: unknown = Reflect.get(input, name);
  const values: readonly unknown[] = Array.isArray(value) ? value : [value];
  const texts = values.map(textOf).filter((text) => text !== null);
  if (texts.length > 0 && texts.length === values.length) return texts;
  return refuse(name, 'PEM data, or an array of PEM data');
}

/** A copy: the caller may overwrite its bytes later. */
function textOf(value: unknown): string | null {
  if (typeof value === 'string' && value !== '') return value;
  return isBytes(value) && value.length > 0 ? Buffer.from(value).toString() : null;
}

function refuse(name: keyof TlsOptions, rule: string): never {
  throw new InvalidClusterConfigError(`tls.${name} must be ${rule}`);
}
