/** A process of the browser tests: a node on a SQLite file, with handlers and a rendered page. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import type { ContextFrom } from 'xstate';
import { connect } from '../../../src/client/index.ts';
import { defineKind, entities, sqliteStore } from '../../../src/durable/index.ts';
import { Cluster } from '../../../src/index.ts';
import { type Caller, toNode, type WebOptions, web } from '../../../src/web/index.ts';
import { exposeOrders, order, orderKind } from '../../web/orders.ts';
import { App } from './app.ts';

export interface ServerOptions {
  readonly file: string;
  readonly port: number;
  readonly nodePort: number;
  readonly version: 1 | 2;
  /** An origin whose pages may call. */
  readonly friend: string;
}

const { file, port, nodePort, version, friend }: ServerOptions = JSON.parse(process.argv[2] ?? '');

const secondKind = defineKind({
  name: 'orders',
  machine: order,
  history: { keepMs: 3_600_000 },
  version: 2,
  migrate: { 1: { context: (old: ContextFrom<typeof order>) => ({ ...old, note: 'migrated' }) } },
});

await Cluster.start({ store: sqliteStore(file), host: '127.0.0.1', port: nodePort });
const orders = entities(Cluster, version === 1 ? orderKind : (secondKind as typeof orderKind));
await orders.started;

const banned = new Set<string>();

/** The header `token`, as in `ann 1700000000000`, or else the cookie `user`. */
function caller({ headers }: Request): Caller | null {
  const cookie = /user=(\w+)/.exec(headers.get('cookie') ?? '')?.[1];
  const [id = cookie, until] = headers.get('token')?.split(' ') ?? [];
  return id && !banned.has(id) ? { id, until: until ? Number(until) : undefined } : null;
}

const kinds = { orders: exposeOrders(orders) };
const apiWith = (limits: WebOptions<never, unknown>['limits']) =>
  web({ caller, kinds, limits, origins: [friend] });
const apis = {
  api: apiWith({}),
  brief: apiWith({ streamMs: 3_000 }),
  pinging: apiWith({ pingMs: 500 }),
};
export type Api = typeof apis.api;

/** One client renders for all users. */
const client = connect<Api>('/api');

async function pageOf(request: Request, keys: readonly string[]): Promise<Response> {
  const first = await Promise.all(keys.map((key) => apis.api.read(request, 'orders', key)));
  const html = `<!doctype html><link rel="icon" href="data:,">
    <main>${renderToString(createElement(App, { client, first }))}</main>
    <script>first = ${JSON.stringify(first).replaceAll('<', '\\u003c')}</script>
    <script src="/hydrate.js"></script>`;
  return new Response(html, { headers: { 'content-type': 'text/html' } });
}

async function route(request: Request): Promise<Response> {
  const [, name = '', argument = ''] = new URL(request.url).pathname.split('/');
  if (name === 'api' || name === 'brief' || name === 'pinging') return apis[name](request);
  if (name === 'orders') return pageOf(request, argument.split(','));
  if (name === 'stored') return Response.json((await orders.get(argument).snapshot())?.context);
  if (name === 'forget') await orders.forget(argument);
  else if (name === 'ban') banned.add(argument);
  else return new Response(null, { status: 404 });
  return Response.json(null);
}

const server = createServer(toNode(route));
await once(server.listen(port, '127.0.0.1'), 'listening');
console.log('ready');

await once(process, 'SIGTERM');
for (const api of Object.values(apis)) api.close();
await once(server.close(), 'close');
await Cluster.stop();
