/** Adapts a handler to `node:http`, and thus to Express and Fastify. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Clock } from '../ports.ts';
import { systemClock } from '../system/clock.ts';
import { type Core, cores, type FrameSink, type Incoming, type Reply } from './exchange.ts';
import { NodeIncoming } from './node-incoming.ts';
import { isClosed, requestOf } from './node-request.ts';
import { NodeWriter } from './node-writer.ts';

/**
 * Adapts a handler to `node:http`. The handler receives the Node.js request as its second argument,
 * with whatever middleware has added. The listener rejects only if the handler does. `clock` is for
 * tests.
 *
 * For the lowest CPU time, pass the result of `web` itself. It then reads the body and writes the
 * response directly. If you pass a function that wraps the handler, bodies go through web streams,
 * which is slower.
 *
 * `request.url` has the `Host` of the request, or `localhost` if that is invalid. `X-Forwarded-*`
 * is never used. A client is disconnected if its socket stays full for 30 s. As with `sendEvents`,
 * one that falls behind a large response must therefore read about 80 kB/s.
 */
export function toNode<TIncoming extends IncomingMessage = IncomingMessage>(
  handler: (request: Request, req: TIncoming) => Promise<Response>,
  { clock = systemClock }: { readonly clock?: Clock } = {},
): (req: TIncoming, res: ServerResponse) => Promise<void> {
  const core = cores.get(handler);
  return async (req, res) => {
    const incoming = core && incomingOf(req, res, core);
    if (incoming) {
      const reply = await core.serve(incoming, req);
      discardBody(req);
      return sendReply(reply, new NodeWriter(res, clock));
    }
    const request = requestOf(req, res);
    let response = new Response(null, { status: request ? 500 : 400 });
    try {
      if (request) response = await handler(request, req);
    } finally {
      discardBody(req);
      const writer = new NodeWriter(res, clock);
      await sendResponse(response, writer).catch(() => writer.abort());
    }
  };
}

/** Returns undefined for an unusual request, which is left to the general path. */
function incomingOf(req: IncomingMessage, res: ServerResponse, core: Core): Incoming | undefined {
  if (req.method !== 'POST' || isClosed(res)) return undefined;
  try {
    return new NodeIncoming(req, res, core);
  } catch {
    return undefined;
  }
}

/** Drains the rest of a refused body. Closing the socket would hide the refusal from the client. */
function discardBody(req: IncomingMessage): void {
  req.removeAllListeners('data').resume();
}

function sendReply({ status, headers, body }: Reply, writer: NodeWriter): Promise<void> {
  writer.begin(status, Object.entries(headers));
  if (body === null || typeof body === 'string') {
    writer.close(body ?? '');
    return writer.done;
  }
  const sink: FrameSink = {
    write: (text) => writer.write(text),
    // Programs call `server.close()` right after the handler's `close()`. It destroys the sockets
    // of ended responses, and with them any frames that are still buffered.
    close: () => void Promise.resolve().then(() => writer.close()),
  };
  writer.onReady = () => body.resume(sink);
  body.resume(sink);
  return writer.done.then(() => body.cancel());
}

async function sendResponse({ status, headers, body }: Response, writer: NodeWriter) {
  const reader = body?.getReader();
  const allOf = (name: string, value: string) =>
    name === 'set-cookie' ? headers.getSetCookie() : value;
  writer.begin(
    status,
    [...headers].map(([name, value]) => [name, allOf(name, value)]),
  );
  void writer.done.then(() => {
    writer.onReady();
    reader?.cancel().catch(() => {});
  });
  for (let read = await reader?.read(); read && !read.done; read = await reader?.read()) {
    if (writer.write(read.value)) continue;
    if (writer.isDone) return;
    await new Promise<void>((resolve) => {
      writer.onReady = resolve;
    });
  }
  writer.close();
}
