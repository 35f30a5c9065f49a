/** Starts the page, and says where it is. */

import type { Server } from 'node:http';
import { type Cause, ClusterError } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import type { Clock, Random } from '../../ports.ts';
import { Drawings } from './drawings.ts';
import { doorAt } from './guards.ts';
import { pageServer } from './server.ts';
import type { Source } from './source.ts';
import { Watch } from './watch.ts';

export interface PageOptions {
  readonly source: Source;
  readonly clock: Clock;
  readonly random: Random;
  /** The name of the cluster for people. */
  readonly cluster: string;
  readonly host: string;
  /** Null: the usual port, or any other if a program uses it. */
  readonly port: number | null;
  /** The folder with the files of the browser. */
  readonly files: URL;
}

export interface ServedPage {
  /** With the token, if one is needed. */
  readonly address: string;
  close(): Promise<void>;
}

/** The same each time, so that an open tab finds a page that was started again. */
const USUAL_PORT = 4380;
const TOKEN_BYTES = 24;

class PageAddressError extends ClusterError {
  readonly code = 'PAGE_ADDRESS';
  readonly hint = 'Choose another address by --host, and another port by --port.';

  constructor(host: string, port: number, options: Cause) {
    super(`The page cannot listen at ${host}, port ${port}`, options);
  }
}

/** @throws PageAddressError */
export async function servePage(options: PageOptions): Promise<ServedPage> {
  const { source, clock, random, cluster, host, port, files } = options;
  const newToken = () => Buffer.from(random.bytes(TOKEN_BYTES)).toString('base64url');
  const door = doorAt(host, newToken);
  const watch = new Watch(source, clock, cluster);
  const drawings = new Drawings(source, new URL('charts.json', files));
  const server = pageServer({ door, source, watch, drawings, files });
  const found = await listen(server, host, port ?? USUAL_PORT).catch((cause: unknown) => {
    const isTaken = fieldsOf(cause).code === 'EADDRINUSE';
    if (port === null && isTaken) return listen(server, host, 0);
    throw new PageAddressError(host, port ?? USUAL_PORT, { cause });
  });
  const name = host.includes(':') ? `[${host}]` : host;
  const address = `http://${name}:${found}/`;
  return {
    address: door.token === null ? address : `${address}?token=${door.token}`,
    close: () =>
      new Promise((resolve) => {
        watch.stop();
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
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
