/** Adapts a handler to `node:http`, and thus to Express and Fastify. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { fieldsOf } from '../fields.ts';
import { WEB } from '../limits/web.ts';
import type { Clock, Timer } from '../ports.ts';
import { systemClock } from '../system/clock.ts';

/**
 * Adapts a handler to `node:http`. The handler receives the Node.js request as its second argument,
 * with whatever middleware has added. The listener rejects only if the handler does. `clock` is for
 * tests.
 *
 * `request.url` has the `Host` of the request, or `localhost` if that is invalid. `X-Forwarded-*`
 * is never used. A reader that takes less than 64 kB in 30 s is disconnected.
 */
export function toNode<TIncoming extends IncomingMessage = IncomingMessage>(
  handler: (request: Request, req: TIncoming) => Promise<Response>,
  { clock = systemClock }: { readonly clock?: Clock } = {},
): (req: TIncoming, res: ServerResponse) => Promise<void> {
  return async (req, res) => {
    const closed = new AbortController();
    res.on('close', () => closed.abort());
    // The client may have left while middleware ran.
    if (res.destroyed) closed.abort();
    const request = requestOf(req, closed.signal);
    let response = new Response(null, { status: request ? 500 : 400 });
    try {
      if (request) response = await handler(request, req);
    } finally {
      // Drain the rest of a refused body. Closing the socket would hide the refusal from the
      // client.
      req.removeAllListeners('data').resume();
      await send(response, res, closed.signal, clock).catch(() => res.destroy());
    }
  };
}

/** Returns undefined if a `Request` cannot represent the request, as with the method TRACE. */
function requestOf(req: IncomingMessage, signal: AbortSignal): Request | undefined {
  const { method = 'GET' } = req;
  try {
    const headers = new Headers();
    for (const [name, values = []] of Object.entries(req.headers)) {
      // HTTP/2 has headers such as `:path`.
      if (!name.startsWith(':')) for (const value of [values].flat()) headers.append(name, value);
    }
    const body = method === 'GET' || method === 'HEAD' ? null : bodyOf(req);
    // Not passed as a literal: pages check this file against the DOM types, which lack `duplex`.
    const init = { method, headers, body, signal, duplex: 'half' } as const;
    return new Request(urlOf(req), init);
  } catch {
    return undefined;
  }
}

/** A name or an address, and a port. It has no character that could begin a path or a user. */
const HOST = /^(?:[\w.-]+|\[[\da-f:.]+\])(?::\d+)?$/i;

/** Any client can send `X-Forwarded-*`, so only `Host` and the socket decide the origin. */
function urlOf(req: IncomingMessage): string {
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

function bodyOf(
  req: IncomingMessage,
): ReadableStream<Uint8Array> | Uint8Array<ArrayBuffer> | string | null {
  if (req.readableEnded) {
    // A body parser has read the request.
    const { body } = fieldsOf(req);
    if (typeof body === 'string') return body;
    if (body instanceof Uint8Array) return new Uint8Array(body);
    return JSON.stringify(body) ?? null;
  }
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

async function send(response: Response, res: ServerResponse, closed: AbortSignal, clock: Clock) {
  const reader = response.body?.getReader();
  if (closed.aborted) return reader?.cancel();
  let stalled: Timer;
  let goOn = () => {};
  const awaitReader = () => {
    stalled = clock.setTimeout(() => res.destroy(), WEB.stalledMs);
  };
  const onTaken = () => {
    clock.clearTimeout(stalled);
    goOn();
  };
  // One listener for all waits, since the compression of Express cannot remove one for `drain`.
  res.on('drain', onTaken);
  closed.addEventListener('abort', () => {
    onTaken();
    reader?.cancel().catch(() => {});
  });
  res.statusCode = response.status;
  for (const [name, value] of response.headers) {
    res.setHeader(name, name === 'set-cookie' ? response.headers.getSetCookie() : value);
  }
  for (let read = await reader?.read(); read && !read.done; read = await reader?.read()) {
    // `drain` comes only when a whole write has left, so a large one would hide a slow reader.
    for (let at = 0; at < read.value.length && !closed.aborted; at += WEB.writeBytes) {
      if (res.write(read.value.subarray(at, at + WEB.writeBytes))) continue;
      awaitReader();
      await new Promise<void>((resolve) => {
        goOn = resolve;
      });
    }
  }
  if (closed.aborted) return;
  awaitReader();
  res.end();
}
