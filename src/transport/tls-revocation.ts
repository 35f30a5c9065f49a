/** Checks lists of revoked certificates. */
import { createSecureContext } from 'node:tls';

const PEM_LIST = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;

const TAG = { integer: 0x02, utcTime: 0x17, generalizedTime: 0x18 } as const;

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
    for (const crl of lists) createSecureContext({ crl });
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

/** Parses the issuer and `nextUpdate` of a list (RFC 5280, 5.1), since node:crypto cannot. */
function termsOf(list: string): { issuer: string; endsAt: number } {
  const der = Buffer.from(list.replace(PEM_LIST, '$1'), 'base64');
  const fieldAt = (at: number) => derField(der, at);
  let field = fieldAt(fieldAt(fieldAt(0).start).start);
  if (field.tag === TAG.integer) field = fieldAt(field.end);
  const issuer = fieldAt(field.end);
  const nextUpdate = fieldAt(fieldAt(issuer.end).end);
  return {
    issuer: der.toString('hex', issuer.start, issuer.end),
    endsAt: derTime(nextUpdate.tag, der.toString('latin1', nextUpdate.start, nextUpdate.end)),
  };
}

function derField(der: Buffer, at: number): { tag: number; start: number; end: number } {
  const [tag = 0, first = 0] = der.subarray(at);
  const lengthBytes = first < 0x80 ? 0 : first & 0x7f;
  const start = at + 2 + lengthBytes;
  let length = lengthBytes === 0 ? first : 0;
  for (const byte of der.subarray(at + 2, start)) length = length * 256 + byte;
  return { tag, start, end: start + length };
}

/** Parses a DER time. Returns NaN for a field of another type, since `nextUpdate` is optional. */
function derTime(tag: number, text: string): number {
  if (tag !== TAG.utcTime && tag !== TAG.generalizedTime) return Number.NaN;
  const isShort = tag === TAG.utcTime;
  const full = isShort ? `${Number(text.slice(0, 2)) < 50 ? 20 : 19}${text}` : text;
  return Date.parse(
    full.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d).*$/, '$1-$2-$3T$4:$5:$6Z'),
  );
}
