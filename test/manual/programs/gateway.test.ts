/** The gateway of docs/recipes/gateway.md, in front of a backend of the test. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { everyBlockOf, filesOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { LocalNode } from '../../support/local-node.ts';
import { runFiles } from '../pages/run-program.ts';

const clusterSecret = 'the secret of the gateway and its backend';

/** The backend answers `/events` with an endless stream, and other paths with the request's body. */
async function startGateway() {
  const backend = createServer((request, response) => {
    if (request.url !== '/events') return void request.pipe(response);
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: first\n\n');
  });
  await once(backend.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => backend.close().closeAllConnections());
  const metadata = { httpPort: String((backend.address() as AddressInfo).port) };
  const node = await LocalNode.start({ nodeName: 'backend', clusterSecret, metadata });
  const [port, httpPort] = [await freePort(), await freePort()];
  const program = runFiles(filesOf(everyBlockOf('docs/recipes/gateway.md', 'ts')), 'gateway.ts', {
    args: [`${port}`, `${httpPort}`, node.id],
    env: { ...process.env, CHARTMESH_SECRET: clusterSecret },
  });
  const url = `http://127.0.0.1:${httpPort}`;
  await expect.poll(async () => (await fetch(url)).status).toBe(200);
  return { program, url, httpPort };
}

test('the gateway forwards a request that has both a `Trailer` and a `Content-Length` header', async () => {
  const { httpPort } = await startGateway();
  const socket = connect(httpPort, '127.0.0.1');
  socket.write(
    'POST / HTTP/1.1\r\nHost: shop\r\nTrailer: sum\r\nConnection: close\r\nContent-Length: 2\r\n\r\nhi',
  );
  expect((await socket.toArray()).join('')).toMatch(/^HTTP\/1.1 200 OK.*hi/s);
});

test('a forwarded event stream does not delay the stop of the gateway', async () => {
  const { program, url } = await startGateway();
  const events = await fetch(`${url}/events`);
  program.child.kill('SIGTERM');
  await expect(events.text()).rejects.toThrow('terminated');
  expect(await program.exit()).toBe(0);
  expect(program.stderr).not.toContain('CHARTMESH_REQUESTS_CUT_OFF');
});
