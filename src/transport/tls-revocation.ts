/** Checks lists of revoked certificates. */
import { nodeTls } from './node-tls.ts';

const PEM_LIST = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;

const TAG = { integer: 0x02, utcTime: 0x17, generalizedTime: 0x18, sequence: 0x30 } as const;

/** Splits a PEM string, since node:tls reads only its first list and silently drops the rest. */
export function singleLists(text: string): readonly string[] {
  return text.match(PEM_LIST) ?? [];
}

/** Whether the text holds only complete lists readable by OpenSSL, and at least one. */
export function isReadable(text: string): boolean {
  const lists = singleLists(text);
  // node:tls would drop an incomplete list, and the node would admit its revoked certificates.
  if (text.replace(PEM_LIST, '').includes('X509 CRL')) return false;
  try {
    for (const crl of lists) nodeTls().createSecureContext({ crl });
    return lists.length > 0;
  } catch {
    return false;
  }
}

/** The earliest time at which some CA has no valid list left. NaN if no list expires. */
export function listsEndAt(texts: readonly string[]): number {
  const ends = new Map<string, number>();
  for (const list of texts.flatMap(singleLists)) {
    const { issuer, endsAt } = termsOf(list);
    ends.set(issuer, Math.max(endsAt, ends.get(issuer) ?? endsAt));
  }
  const known = [...ends.values()].filter((endsAt) => !Number.isNaN(endsAt));
  return known.length === 0 ? Number.NaN : Math.min(...known);
}

/** The revoked certificates of each set of lists, since all links are checked against it. */
const revokedIds = new WeakMap<readonly string[], ReadonlySet<string>>();

/** Whether one of the lists names this certificate, which is given as DER. */
export function isRevoked(certificate: Buffer, texts: readonly string[]): boolean {
  const revoked =
    revokedIds.get(texts) ??
    new Set(
      texts
        .flatMap(singleLists)
        .map(termsOf)
        .flatMap(({ issuer, serials }) => serials.map((serial) => `${issuer} ${serial}`)),
    );
  revokedIds.set(texts, revoked);
  // Only the optional version precedes the serial number (RFC 5280, 4.1).
  const fields = signedFields(certificate);
  const [serial, , issuer] = fields[0]?.tag === TAG.integer ? fields : fields.slice(1);
  return revoked.has(`${issuer?.content.toString('hex')} ${serial?.content.toString('hex')}`);
}

/** Parses a list (RFC 5280, 5.1), since node:crypto cannot. */
function termsOf(list: string): { issuer: string; endsAt: number; serials: readonly string[] } {
  const fields = signedFields(Buffer.from(list.replace(PEM_LIST, '$1'), 'base64'));
  const [, issuer, , ...optional] = fields[0]?.tag === TAG.integer ? fields.slice(1) : fields;
  const entries = fieldsIn(optional.find(({ tag }) => tag === TAG.sequence));
  const [nextUpdate] = optional;
  return {
    issuer: issuer?.content.toString('hex') ?? '',
    endsAt: derTime(nextUpdate?.tag, nextUpdate?.content.toString('latin1') ?? ''),
    serials: entries.map((entry) => fieldsIn(entry)[0]?.content.toString('hex') ?? ''),
  };
}

interface DerField {
  readonly tag: number;
  readonly content: Buffer;
}

/** The fields that the signature of a certificate or a list covers. */
function signedFields(der: Buffer): readonly DerField[] {
  const [whole] = fieldsIn({ tag: TAG.sequence, content: der });
  return fieldsIn(fieldsIn(whole)[0]);
}

function fieldsIn(sequence: DerField | undefined): readonly DerField[] {
  const der = sequence?.content ?? Buffer.alloc(0);
  const fields: DerField[] = [];
  for (let at = 0; at < der.length;) {
    const [tag = 0, first = 0] = der.subarray(at, at + 2);
    const lengthBytes = first < 0x80 ? 0 : first & 0x7f;
    const start = at + 2 + lengthBytes;
    let length = lengthBytes === 0 ? first : 0;
    for (const byte of der.subarray(at + 2, start)) length = length * 256 + byte;
    at = start + length;
    fields.push({ tag, content: der.subarray(start, at) });
  }
  return fields;
}

/** Parses a DER time. Returns NaN for a field of another type, since `nextUpdate` is optional. */
function derTime(tag: number | undefined, text: string): number {
  if (tag !== TAG.utcTime && tag !== TAG.generalizedTime) return Number.NaN;
  const isShort = tag === TAG.utcTime;
  const full = isShort ? `${Number(text.slice(0, 2)) < 50 ? 20 : 19}${text}` : text;
  return Date.parse(
    full.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d).*$/, '$1-$2-$3T$4:$5:$6Z'),
  );
}
