/**
 * How a shutdown finds a server, and keeps it from closing too early. The second relies on
 * behaviour that Node.js does not document, which `docs/internals/process.md` describes.
 */
import type { Server } from 'node:http';
import type { Http2Server } from 'node:http2';
import type { Socket } from 'node:net';

export type HttpServer = Server | Http2Server;

const CLOSE_IDLE = 'closeIdleConnections';

/**
 * The HTTP server that has accepted this socket, if any. On a runtime without `socket.server`, a
 * server is known only from its first HTTP/1 request.
 */
export function httpServerOf(socket: Socket): HttpServer | undefined {
  const { server } = socket;
  const isHttp = server && (CLOSE_IDLE in server || 'updateSettings' in server);
  return isHttp ? (server as HttpServer) : undefined;
}

/**
 * Keeps `server.close()` from destroying connections that look idle, until the returned function
 * is called. A request may be on its way over such a connection, or a response that has ended may
 * still be unsent. This has no effect on a runtime whose `close` does not call the public method.
 */
export function spareIdleConnections(server: HttpServer): () => void {
  if (!(CLOSE_IDLE in server)) return () => {};
  const own = Reflect.getOwnPropertyDescriptor(server, CLOSE_IDLE);
  Reflect.set(server, CLOSE_IDLE, () => {});
  return () => {
    if (own) Reflect.defineProperty(server, CLOSE_IDLE, own);
    else Reflect.deleteProperty(server, CLOSE_IDLE);
  };
}
