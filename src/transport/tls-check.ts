/** Validates a key and its certificates before use. The messages never quote their content. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import type { NodeClaim } from '../ports.ts';
import { nameProblem } from './tls-names.ts';
import { isReadable, listsEndAt } from './tls-revocation.ts';
import { secureContext, type TlsCertificates } from './tls-settings.ts';
import { missingUsage } from './tls-usage.ts';

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Matches what is left of an incomplete certificate. node:tls would silently drop such a CA. */
const PART_OF_CERTIFICATE = /(?:BEGIN|END) (?:TRUSTED )?CERTIFICATE-/;

/** Why the options are invalid, beginning with the name of the option, or null. */
export function certificatesProblem(certificates: TlsCertificates): string | null {
  const { ca, crl = [] } = certificates;
  const problem =
    ownProblem(certificates) ??
    unreadableOf('ca', 'certificate', ca, holdsCertificates) ??
    unreadableOf('crl', 'list of revoked certificates', crl, isReadable);
  if (problem) return problem;
  try {
    secureContext({ kind: 'certificates', certificates });
    return null;
  } catch (error) {
    return `tls: this version of OpenSSL cannot use these options (${codeOf(error)})`;
  }
}

/** Why peers would refuse this node's certificate at this time, or null. Used for a warning. */
export function ownCertificateProblem(
  { cert }: TlsCertificates,
  claim: NodeClaim,
  wallNowMs: number,
): string | null {
  const own = readCertificate(cert);
  if (!own) return null;
  if (wallNowMs > Date.parse(own.validTo)) return `its certificate has expired (${own.validTo})`;
  if (wallNowMs < Date.parse(own.validFrom)) return `its certificate is not valid yet`;
  return nameProblem(own.toLegacyObject(), claim);
}

/** Reports an expired revocation list, with which this node would refuse its peers. */
export function revocationProblem({ crl = [] }: TlsCertificates, wallNowMs: number): string | null {
  const endAt = listsEndAt(crl);
  if (!(wallNowMs > endAt)) return null;
  return (
    `a list in tls.crl has expired (${new Date(endAt).toUTCString()}), and no certificate of its ` +
    'CA can be checked: pass a current one'
  );
}

function unreadableOf(
  option: string,
  what: string,
  texts: readonly string[],
  isGood: (text: string) => boolean,
): string | null {
  const index = texts.findIndex((text) => !isGood(text));
  if (index < 0) return null;
  return `tls.${option}${texts.length > 1 ? `[${index}]` : ''} ${notPem(what, texts[index] ?? '')}`;
}

export function singleCertificates(text: string): readonly string[] {
  return text.match(PEM_CERTIFICATE) ?? [];
}

function holdsCertificates(text: string): boolean {
  const parts = singleCertificates(text);
  if (PART_OF_CERTIFICATE.test(text.replace(PEM_CERTIFICATE, ''))) return false;
  return parts.length > 0 && parts.every(readCertificate);
}

function ownProblem(certificates: TlsCertificates): string | null {
  const { cert } = certificates;
  const key = readKey(certificates);
  if (typeof key === 'string') return key;
  const own = readCertificate(cert);
  if (!own) return `tls.cert ${notPem('certificate', cert)}`;
  const isOfKey = own.checkPrivateKey(key);
  if (!isOfKey)
    return 'tls.cert does not match tls.key: pass the certificate and the key of the same node';
  const missing = missingUsage(own.keyUsage);
  if (!missing) return null;
  return (
    `tls.cert does not allow ${missing}, and a node is both server and client: issue it with ` +
    'extendedKeyUsage=serverAuth,clientAuth'
  );
}

function readKey({ key, passphrase }: TlsCertificates): KeyObject | string {
  try {
    return createPrivateKey({
      key,
      format: 'pem',
      ...(passphrase !== undefined && { passphrase }),
    });
  } catch {
    if (key.includes('ENCRYPTED')) {
      return passphrase === undefined
        ? 'tls.key is encrypted: set tls.passphrase'
        : 'tls.passphrase does not decrypt tls.key';
    }
    return `tls.key ${notPem('private key', key)}`;
  }
}

function readCertificate(pem: string): X509Certificate | null {
  try {
    return new X509Certificate(pem);
  } catch {
    return null;
  }
}

function notPem(what: string, text: string): string {
  return text.includes('-----BEGIN')
    ? `contains no readable ${what}: pass a whole PEM file, as openssl writes it`
    : `is not a ${what} in PEM form ("-----BEGIN ..."): pass the content of the file, not its path`;
}

function codeOf(error: unknown): string {
  const code: unknown = error instanceof Error ? Reflect.get(error, 'code') : undefined;
  return typeof code === 'string' ? code : 'no code';
}
