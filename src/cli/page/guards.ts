/** Who may use the page. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

export interface Door {
  /** Names under which a browser may know the page, in lower case. */
  readonly names: ReadonlySet<string>;
  /** Null for a read-only page on a loopback address. */
  readonly token: string | null;
  readonly isReadOnly: boolean;
}

export interface HttpRefusal {
  readonly status: number;
  readonly text: string;
}

const LOOPBACK = ['127.0.0.1', 'localhost', '::1'];

export function doorAt(host: string, newToken: () => string, isReadOnly = true): Door {
  const name = host.toLowerCase();
  // Any user of this machine can reach a loopback address, and must not act as the operator.
  const token = isReadOnly && LOOPBACK.includes(name) ? null : newToken();
  return { names: new Set(['localhost', name]), token, isReadOnly };
}

/** Null for a request that may be answered. */
export function refusalOf(
  { names, token, isReadOnly }: Door,
  method: string | undefined,
  headers: IncomingHttpHeaders,
): HttpRefusal | null {
  const { host = '', origin } = headers;
  // A foreign name may lead here by its owner's DNS server: scripts of that name could read all.
  // An IP address needs no DNS, and a machine has many.
  const name = hostnameOf(host);
  if (isIP(name) === 0 && !names.has(name)) {
    return { status: 421, text: `This page does not serve the host ${JSON.stringify(host)}.` };
  }
  if (origin !== undefined && origin !== `http://${host}`) {
    return { status: 403, text: 'This page serves no other pages.' };
  }
  if (isReadOnly && method !== 'GET' && method !== 'HEAD') {
    return { status: 405, text: 'This page is read-only: start it with --manage to act.' };
  }
  if (token !== null && !isSame(cookieIn(headers.cookie, cookieName(host)), token)) {
    return { status: 401, text: 'Open the address that the command has printed: it has a token.' };
  }
  return null;
}

/** The header that lets a browser in, if its address has the right token. */
export function cookieFor(
  { token }: Door,
  host: string | undefined,
  query: URLSearchParams,
): string | null {
  if (token === null || !isSame(query.get('token') ?? '', token)) return null;
  return `${cookieName(host)}=${token}; HttpOnly; SameSite=Strict; Path=/`;
}

/** With any port: a tunnel may change it. */
function hostnameOf(host: string): string {
  const [, inBrackets, plain = ''] =
    /^(?:\[([^\]]*)\]|([^:]*))(?::\d+)?$/.exec(host.toLowerCase()) ?? [];
  return inBrackets ?? plain;
}

/** A browser sends the cookies of all ports of a host, where other pages may be. */
function cookieName(host = ''): string {
  const [, port = '80'] = /:(\d+)$/.exec(host) ?? [];
  return `chartmesh-${port}`;
}

function cookieIn(header = '', name: string): string {
  const found = header.split(/; */).find((each) => each.startsWith(`${name}=`));
  return found?.slice(name.length + 1) ?? '';
}

/** The time of the comparison says nothing about the token. */
function isSame(given: string, token: string): boolean {
  const digest = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(given), digest(token));
}
