/**
 * Access control for the HTTP server of `chartmesh console`: checks the host, origin, method and
 * token of each request.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

export interface Door {
  /** The host names that are accepted in the `Host` header, in lower case. */
  readonly names: ReadonlySet<string>;
  /** The access token. Even a loopback address needs it, since all users of a host can reach it. */
  readonly token: string;
  /** The token for the browser that the command opens. Null once it has been used. */
  oneTimeToken: string | null;
  readonly isReadOnly: boolean;
}

export interface HttpRefusal {
  readonly status: number;
  readonly text: string;
}

export function doorAt(host: string, newToken: () => string, isReadOnly = true): Door {
  const names = new Set(['localhost', host.toLowerCase()]);
  return { names, token: newToken(), oneTimeToken: newToken(), isReadOnly };
}

/** Returns the reason to refuse a request, or null if it is allowed. */
export function refusalOf(
  { names, token, isReadOnly }: Door,
  method: string | undefined,
  headers: IncomingHttpHeaders,
): HttpRefusal | null {
  const { host = '', origin } = headers;
  // Refuse unknown host names to prevent DNS rebinding, which would let the scripts of another site
  // read everything. Any IP address is accepted, because it involves no DNS, and a host has many.
  const name = hostnameOf(host);
  if (isIP(name) === 0 && !names.has(name)) {
    return { status: 421, text: `This page does not serve the host ${JSON.stringify(host)}.` };
  }
  if (origin !== undefined && origin !== `http://${host}`) {
    return { status: 403, text: 'This page refuses requests from other origins.' };
  }
  if (isReadOnly && method !== 'GET' && method !== 'HEAD') {
    return { status: 405, text: 'This page is read-only: start it with --manage to act.' };
  }
  if (!isSame(cookieIn(headers.cookie, cookieName(host)), token)) {
    return {
      status: 401,
      text: 'Open the address that the command printed, which includes the access token.',
    };
  }
  return null;
}

/**
 * Returns the `Set-Cookie` value that authenticates a browser, or null unless its URL contains a
 * valid token. This uses up the one-time token.
 */
export function cookieFor(
  door: Door,
  host: string | undefined,
  query: URLSearchParams,
): string | null {
  const given = query.get('token') ?? '';
  if (door.oneTimeToken !== null && isSame(given, door.oneTimeToken)) door.oneTimeToken = null;
  else if (!isSame(given, door.token)) return null;
  return `${cookieName(host)}=${door.token}; HttpOnly; SameSite=Strict; Path=/`;
}

/** Extracts the name from a `Host` header. The port is ignored, because a tunnel may change it. */
function hostnameOf(host: string): string {
  const [, inBrackets, plain = ''] =
    /^(?:\[([^\]]*)\]|([^:]*))(?::\d+)?$/.exec(host.toLowerCase()) ?? [];
  return inBrackets ?? plain;
}

/**
 * The cookie's name includes the port, because browsers share cookies between all ports of a host,
 * where other consoles may run.
 */
function cookieName(host = ''): string {
  const [, port = '80'] = /:(\d+)$/.exec(host) ?? [];
  return `chartmesh-${port}`;
}

function cookieIn(header = '', name: string): string {
  const found = header.split(/; */).find((each) => each.startsWith(`${name}=`));
  return found?.slice(name.length + 1) ?? '';
}

/** Compares in constant time, so that the timing reveals nothing about the token. */
function isSame(given: string, token: string): boolean {
  const digest = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(given), digest(token));
}
