/** The gateway of docs/recipes/gateway.md, in front of a backend of the test. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { everyBlockOf, filesOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { LocalNode } from '../../support/local-node.ts';
import { runFiles } from '../pages/run-program.ts';

const clusterSecret = 'the secret of the gateway and its backend';

/** The backend answers `/events` with an endless stream, and other paths with the request's body. */
async function startGateway() {
  const backend = createServer((incoming, response) => {
    if (incoming.url !== '/events') return void incoming.pipe(response);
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
  expect(await program.exit()).toBe('SIGTERM');
  expect(program.stderr).not.toContain('CHARTMESH_REQUESTS_CUT_OFF');
});

test('the gateway refuses no request in a rolling deploy', async () => {
  const seed = await LocalNode.start({ nodeName: 'seed', clusterSecret });
  const env = { ...process.env, CHARTMESH_SECRET: clusterSecret };
  const files = filesOf(everyBlockOf('docs/recipes/gateway.md', 'ts'));
  async function start(file: string) {
    const [port, httpPort] = [await freePort(), await freePort()];
    const program = runFiles(files, file, { args: [`${port}`, `${httpPort}`, seed.id], env });
    return { program, url: `http://127.0.0.1:${httpPort}`, answer: `200 served by ${httpPort}` };
  }
  const gateway = await start('gateway.ts');
  const post = async () => {
    const response = await fetch(gateway.url, { method: 'POST', body: 'an order' });
    return `${response.status} ${await response.text()}`;
  };
  const listed = () => gateway.program.stdout.trim().split('\n').at(-1);
  await expect.poll(post).toBe('503 ');
  const backends = [
    await start('backend.ts'),
    await start('backend.ts'),
    await start('backend.ts'),
  ];
  await expect.poll(listed).toBe('backends: 3');

  const answers = new Set<string>();
  let isDeploying = true;
  onTestFinished(() => {
    isDeploying = false;
  });
  const clients = Array.from({ length: 8 }, async () => {
    while (isDeploying) answers.add(await post().catch(String));
  });
  for (const { program, url } of [...backends]) {
    const replacement = await start('backend.ts');
    backends.push(replacement);
    await expect.poll(() => answers).toContain(replacement.answer);
    // An unfinished upload keeps the old backend in the cluster after it has closed its server.
    const upload = request(url, { method: 'POST', headers: { expect: '100-continue' } });
    await once(upload, 'continue');
    upload.on('error', () => {});
    program.child.kill('SIGTERM');
    await expect
      .poll(() =>
        fetch(url, { headers: { connection: 'close' } }).then(
          () => 'open',
          () => 'closed',
        ),
      )
      .toBe('closed');
    for (let turn = 0; turn < 8; turn += 1) answers.add(await post());
    upload.end();
    expect(await program.exit(), program.log).toBe('SIGTERM');
  }
  isDeploying = false;
  await Promise.all(clients);
  expect(answers, gateway.program.stderr).toEqual(new Set(backends.map(({ answer }) => answer)));
});
