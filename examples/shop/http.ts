/** Just enough of a server for JSON. Any framework would do in its place. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';

const MAX_BODY_LENGTH = 10_000;
const CLOSE_WITHIN_MS = 3_000;

export interface Request {
  /** The part of the path that stands at `:id`. */
  readonly id: string;
  readonly query: URLSearchParams;
  readonly body: unknown;
  header(name: string): string | undefined;
}

/** By method and path, as in `GET /orders/:id`. A route without a result answers with 204. */
export type Routes = Readonly<Record<string, (request: Request) => Promise<unknown>>>;

export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/**
 * Listens on loopback only. With the port 0 the system chooses one. `mounts` get all requests whose
 * path has their name as its first part.
 */
export async function listen(
  port: number,
  routes: Routes,
  mounts: ReadonlyMap<string, RequestListener> = new Map(),
) {
  const server = createServer(async (request, response) => {
    const mounted = mounts.get(request.url?.split(/[/?]/)[1] ?? '');
    if (mounted) return mounted(request, response);
    const send = (status: number, body: unknown) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    try {
      const result = await answer(routes, request);
      send(result === undefined ? 204 : 200, result);
    } catch (error) {
      if (error instanceof HttpError) return send(error.status, { error: error.message });
      console.error(error);
      send(500, { error: 'unexpected' });
    }
    return;
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async close() {
      // A page that polls would otherwise keep its connection, and thus the server, open for ever.
      setTimeout(() => server.closeAllConnections(), CLOSE_WITHIN_MS).unref();
      await once(server.close(), 'close');
    },
  };
}

async function answer(routes: Routes, request: IncomingMessage): Promise<unknown> {
  const { pathname, searchParams: query } = new URL(request.url ?? '/', 'http://127.0.0.1');
  const header = (name: string) => request.headers[name]?.toString();
  for (const [pattern, route] of Object.entries(routes)) {
    const path = new RegExp(`^${pattern.replace(':id', '([a-zA-Z\\d][\\w-]{0,63})')}$`);
    const [isFound, id = ''] = path.exec(`${request.method} ${pathname}`) ?? [];
    if (isFound) return route({ id, query, header, body: await bodyOf(request) });
  }
  throw new HttpError(404, 'no such route');
}

async function bodyOf(request: IncomingMessage): Promise<unknown> {
  let text = '';
  for await (const part of request.setEncoding('utf8')) {
    text += part;
    if (text.length > MAX_BODY_LENGTH) throw new HttpError(413, 'the body is too long');
  }
  try {
    return text === '' ? undefined : JSON.parse(text);
  } catch {
    throw new HttpError(400, 'the body is no JSON');
  }
}
