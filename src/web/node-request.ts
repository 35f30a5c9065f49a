/** Converts a request of `node:http` into the parts of a Fetch API `Request`. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { fieldsOf } from '../fields.ts';

/** Returns undefined if a `Request` cannot represent the request, as with the method TRACE. */
export function requestOf(req: IncomingMessage, res: ServerResponse): Request | undefined {
  const { method = 'GET' } = req;
  try {
    const headers = new Headers();
    addHeaders(req, headers);
    const body = method === 'GET' || method === 'HEAD' ? null : bodyOf(req);
    // Not passed as an object literal, because web applications type-check this file against the
    // DOM types, which lack `duplex`.
    const init = { method, headers, body, signal: signalOf(res), duplex: 'half' } as const;
    return new Request(urlOf(req), init);
  } catch {
    return undefined;
  }
}

export function addHeaders(req: IncomingMessage, headers: Headers): void {
  for (const [name, values = []] of Object.entries(req.headers)) {
    // HTTP/2 has headers such as `:path`.
    if (name.startsWith(':')) continue;
    if (Array.isArray(values)) for (const value of values) headers.append(name, value);
    else headers.append(name, values);
  }
}

/** All answered requests share this abort reason, because a new one would capture a stack. */
const ENDED: unknown = AbortSignal.abort().reason;

/** Aborts when the response is over, or the client has left. */
export function signalOf(res: ServerResponse): AbortSignal {
  const closed = new AbortController();
  res.on('close', () => closed.abort(res.writableEnded ? ENDED : undefined));
  // The client may have left while middleware ran.
  if (isClosed(res)) closed.abort();
  return closed.signal;
}

/** A response of HTTP/2 has no `destroyed`, but its stream has. */
export function isClosed(res: ServerResponse): boolean {
  return res.destroyed || fieldsOf(fieldsOf(res).stream).destroyed === true;
}

/**
 * Matches a host name or an IP address, with an optional port. It allows no character that could
 * begin a path or user information in a URL.
 */
const HOST = /^(?:[\w.-]+|\[[\da-f:.]+\])(?::\d+)?$/i;

/** Any client can send `X-Forwarded-*`, so only `Host` and the socket decide the origin. */
export function urlOf(req: IncomingMessage): string {
  const target = String(fieldsOf(req).originalUrl ?? req.url);
  const host = String(req.headers[':authority'] ?? req.headers.host ?? '');
  const scheme = fieldsOf(req.socket).encrypted === true ? 'https' : 'http';
  const isValid = HOST.test(host) && URL.canParse(`${scheme}://${host}`);
  const origin = `${scheme}://${isValid ? host : 'localhost'}`;
  // Resolved as a relative URL, a path that begins with `//` would replace the host.
  if (target.startsWith('/')) return origin + target;
  const { pathname, search } = new URL(target, origin);
  return `${origin}/${pathname.replace(/^\//, '')}${search}`;
}

/** The body of a request that a body parser has already read. */
export function parserResultOf(req: IncomingMessage): Uint8Array<ArrayBuffer> | string | null {
  const { body } = fieldsOf(req);
  if (typeof body === 'string') return body;
  if (body instanceof Uint8Array) return new Uint8Array(body);
  return JSON.stringify(body) ?? null;
}

function bodyOf(
  req: IncomingMessage,
): ReadableStream<Uint8Array> | Uint8Array<ArrayBuffer> | string | null {
  if (req.readableEnded) return parserResultOf(req);
  let isOpen = true;
  const once = (end: () => void) => () => {
    if (isOpen) end();
    isOpen = false;
  };
  return new ReadableStream<Uint8Array>(
    {
      start(controller) {
        req.pause().on('data', (chunk: Uint8Array) => {
          req.pause();
          if (isOpen) controller.enqueue(chunk);
        });
        const whole = once(() => controller.close());
        const cutOff = once(() => controller.error(new Error('The request was cut off')));
        req.on('end', whole).on('close', cutOff);
      },
      pull: () => void req.resume(),
      cancel: once(() => {}),
    },
    { highWaterMark: 0 },
  );
}
