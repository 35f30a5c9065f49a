/** Starts the HTTP server of `chartmesh console`, and returns its address. */

import { createServer, type Server } from 'node:http';
import type { ConsoleHandler } from '../../console/handler.ts';
import { type Cause, ClusterError } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import type { Random } from '../../ports.ts';
import { toNode } from '../../web/to-node.ts';
import { cookieFor, type Door, doorAt, refusalOf } from './guards.ts';

export interface PageOptions {
  readonly handler: ConsoleHandler;
  readonly isReadOnly: boolean;
  readonly random: Random;
  readonly host: string;
  /** If null, the server uses `USUAL_PORT`, or any free port if that one is taken. */
  readonly port: number | null;
}

export interface ServedPage {
  /** The URL of the console, including the token. */
  readonly address: string;
  /** A URL that works once, for a browser's arguments, which other users of the host can read. */
  readonly oneTimeAddress: string;
  close(): Promise<void>;
}

/** A fixed default port, so that a tunnel and the links of an earlier run lead to the console. */
const USUAL_PORT = 4380;
const TOKEN_BYTES = 24;

class PageAddressError extends ClusterError {
  readonly code = 'PAGE_ADDRESS';
  readonly hint = 'Choose another address with --host, or another port with --port.';

  constructor(host: string, port: number, options: Cause) {
    super(`The page cannot listen at ${host}, port ${port}`, options);
  }
}

/** @throws PageAddressError */
export async function servePage(options: PageOptions): Promise<ServedPage> {
  const { handler, isReadOnly, random, host, port } = options;
  const newToken = () => Buffer.from(random.bytes(TOKEN_BYTES)).toString('base64url');
  const door = doorAt(host, newToken, isReadOnly);
  const server = guardedServer(door, handler);
  const found = await listen(server, host, port ?? USUAL_PORT).catch((cause: unknown) => {
    const isTaken = fieldsOf(cause).code === 'EADDRINUSE';
    if (port === null && isTaken) return listen(server, host, 0);
    throw new PageAddressError(host, port ?? USUAL_PORT, { cause });
  });
  const name = host.includes(':') ? `[${host}]` : host;
  const address = `http://${name}:${found}/`;
  return {
    address: `${address}?token=${door.token}`,
    oneTimeAddress: `${address}?token=${door.oneTimeToken}`,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function guardedServer(door: Door, handler: ConsoleHandler): Server {
  const serve = toNode(handler);
  return createServer((request, response) => {
    const { method, headers, url = '' } = request;
    const cookie = cookieFor(door, headers.host, new URLSearchParams(url.split('?')[1]));
    const refusal = refusalOf(door, method, { ...headers, ...(cookie !== null && { cookie }) });
    const plain = {
      'content-type': 'text/plain; charset=utf-8',
      'x-content-type-options': 'nosniff',
    };
    if (refusal) response.writeHead(refusal.status, plain).end(refusal.text);
    // Redirect to remove the token from the address bar, where other people may see it.
    else if (cookie !== null)
      response.writeHead(303, { 'set-cookie': cookie, location: '/' }).end();
    else void serve(request, response);
  });
}

function listen(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, host, () => {
      server.off('error', reject);
      const bound = server.address();
      resolve(typeof bound === 'object' && bound !== null ? bound.port : port);
    });
  });
}
