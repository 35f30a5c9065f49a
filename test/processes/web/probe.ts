/** Runs in each page before its own scripts. It records everything that a client shows. */
import { type ConnectOptions, connect } from '../../../src/client/index.ts';
import type { Api } from './server.ts';

function clientAt(url: string, options?: ConnectOptions) {
  const client = connect<Api>(url, options);
  const links: string[] = [];
  client.connection.subscribe(({ status, reason }) => links.push(reason ?? status));
  Object.assign(globalThis, { client, links });
  return client;
}

function follow(key: string, url: string, options?: ConnectOptions) {
  const order = clientAt(url, options).entity('orders', key);
  const seen: ReturnType<typeof order.getSnapshot>[] = [];
  order.subscribe((snapshot) => seen.push(snapshot));
  Object.assign(globalThis, { order, seen });
  return { order, seen };
}

export type Follow = typeof follow;

clientAt('/api');
Object.assign(globalThis, { follow });
