/** The client behind middleware that redirects, with real sockets on loopback. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { entities, memoryStore } from '../../src/durable/index.ts';
import { toNode } from '../../src/web/index.ts';
import { LocalNode } from '../support/local-node.ts';
import { orderKind } from '../web/orders.ts';
import { type Api, apiOn } from '../web/web-nodes.ts';

const ADD = { type: 'add', cents: 1 } as const;

/** `redirect` gives the status and the location for a path, or nothing to reach the handler. */
async function behind(redirect: (path: string) => readonly [number, string] | undefined) {
  const { cluster } = await LocalNode.start({ nodeName: 'a', store: memoryStore() });
  await entities(cluster, orderKind).create('o-1', { owner: 'ann', cents: 0 });
  const api = apiOn(cluster);
  const front: RequestListener = (req, res) => {
    const path = req.url ?? '';
    if (path.startsWith('/login')) return res.setHeader('content-type', 'text/html').end('<p>');
    const [status, location] = redirect(path) ?? [];
    return status ? res.writeHead(status, { location }).end() : toNode(api)(req, res);
  };
  const server = createServer(front).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = connect<Api>(`${origin}/api`, { headers: () => ({ user: 'ann' }) });
  return { origin, client, order: client.entity('orders', 'o-1') };
}

const slash = (status: number) => (path: string) =>
  path.endsWith('/') ? undefined : ([status, `${path}/`] as const);

test('the browser client reports a redirect to a login page as `unauthenticated`, for both an ask and a stream', async () => {
  const { origin, client, order } = await behind((path) => [302, `/login?next=${path}`]);
  const message = `The request was redirected to ${origin}/login, probably for a login`;
  const failure = { reason: 'unauthenticated', cause: { message } };
  await expect(order.ask(ADD)).rejects.toMatchObject({ ...failure, delivered: 'no' });
  onTestFinished(order.subscribe(() => {}).unsubscribe);
  await expect.poll(() => client.connection.getSnapshot()).toMatchObject(failure);
});

test('an ask succeeds through a 308 redirect that adds a trailing slash', async () => {
  const { order } = await behind(slash(308));
  expect(await order.ask(ADD)).toBe(1);
});

test('a redirect that turns the POST into a GET is named in the error', async () => {
  const { origin, order } = await behind(slash(301));
  await expect(order.ask(ADD)).rejects.toMatchObject({
    reason: 'bad_request',
    cause: {
      message: `A redirect to ${origin}/api/ask/ turned the POST into a GET: use 307 or 308`,
    },
  });
});
