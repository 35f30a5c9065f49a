/** Programs that call their own HTTP server, and then send themselves a signal. */

/**
 * Wraps `code`, which has a listening `server`, and a node with `stopOnSignals`. At its exit, the
 * program prints `result`, the node's status and the exit code as one JSON array. `config` is
 * code with further options of the node.
 */
export const stoppingServer = (code: string, module: 'http' | 'http2' = 'http', config = '') => `
import { once } from 'node:events';
import http from 'node:${module}';
import { connect } from 'node:net';
import process from 'node:process';
import { healthHandler } from 'chartmesh';
import { createTestCluster } from 'chartmesh/testing';
const cluster = createTestCluster();
await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true, ${config} });
const result = [];
process.on('warning', ({ code }) => result.push(code));
process.on('exit', (code) => console.log(JSON.stringify([...result, cluster.getStatus(), code])));
const server = http.createServer().listen(0, '127.0.0.1');
await once(server, 'listening');
const { port } = server.address();
const url = 'http://127.0.0.1:' + port;
const signal = () => process.kill(process.pid, 'SIGTERM');
const closed = new Promise((resolve) => {
  const { close } = server;
  server.close = () => (resolve(), close.call(server));
});
const dial = () => connect(port, '127.0.0.1').on('error', () => {});
async function request(client) {
  client.write('GET / HTTP/1.1\\r\\nHost: shop\\r\\n\\r\\n');
  return (await once(server, 'request'))[1];
}
${code}
`;

/** Each of these programs adds `running` to its result if its request was served in time. */
export const ACCEPTED_REQUESTS = {
  'a request that arrives over a keep-alive connection as the server closes': stoppingServer(`
    const client = dial();
    (await request(client)).end();
    signal();
    await closed;
    (await request(client)).end(() => result.push(cluster.getStatus()));`),
  'the first request of a connection that was accepted before the signal': stoppingServer(`
    const client = dial();
    await once(server, 'connection');
    signal();
    await closed;
    (await request(client)).end(() => result.push(cluster.getStatus()));`),
  'a running HTTP/2 request': stoppingServer(
    `const session = http.connect(url).on('error', () => {});
    session.request().on('error', () => {}).resume();
    const [stream] = await once(server, 'stream');
    signal();
    await once(session, 'goaway');
    stream.end('ok', () => result.push(cluster.getStatus()));`,
    'http2',
  ),
};
