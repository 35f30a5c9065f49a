/**
 * Behavior of the NATS server and its client library that would surprise users, and that the
 * transport has to handle.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { natsTransport } from '../../../../src/sharding/carriers/nats.ts';
import { Node } from '../../../../src/sharding/node/node.ts';
import { describeNats, NatsServer } from '../../../support/nats-server.ts';
import { failureOf } from '../../failure-of.ts';

async function startServer(config = '') {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-nats-'));
  const file = join(folder, 'nats.conf');
  writeFileSync(file, config);
  const server = await NatsServer.start('--config', file);
  onTestFinished(async () => {
    await server.kill();
    rmSync(folder, { recursive: true });
  });
  return { server, reconfigure: (text: string) => writeFileSync(file, text) };
}

async function open(options: Parameters<typeof natsTransport>[0]) {
  const transport = await natsTransport(options);
  onTestFinished(() => transport.close({ timeoutMs: 0 }));
  return transport;
}

describeNats('a transport with several servers', () => {
  test('reconnects to servers that were down at its start', async () => {
    const all = await Promise.all([startServer(), startServer(), startServer(), startServer()]);
    const [up, ...down] = all.map(({ server }) => server);
    await Promise.all(down.map((server) => server.kill()));
    // Each transport tries the servers in an order of its own.
    const servers = all.map(({ server }) => server.url);
    const transports = await Promise.all(Array.from({ length: 5 }, () => open({ servers })));
    await up?.kill();
    await down[0]?.restart();
    await Promise.all(transports.map((transport) => transport.subscribeShard(7, () => 'here')));
    for (const transport of transports) {
      const ask = () => transport.request({ shard: 7, type: 'x' }).then(String, () => '');
      await expect.poll(ask).not.toBe('');
    }
  });
});

describeNats('a node with more shards than its server allows subscriptions', () => {
  const shards = Array.from({ length: 8 }, (_, shard) => shard);
  const cause = { cause: { message: expect.stringMatching(/^maximum subscriptions exceeded/i) } };

  test('fails to start with `SUBSCRIBE_FAILED`', async () => {
    const { server } = await startServer('max_subscriptions: 10');
    const transport = await open({ servers: server.url });
    const node = new Node({ transport, shards, handler: () => 'x' });
    expect(await failureOf(node.run())).toMatchObject({ code: 'SUBSCRIBE_FAILED', cause });
  });

  test("stops with `SUBSCRIBE_FAILED` if its NATS server restarts with a `max_subscriptions` that is too low for the node's shards", async () => {
    const { server, reconfigure } = await startServer();
    const transport = await open({ servers: server.url });
    const node = new Node({ transport, shards, handler: () => 'x' });
    const ran = failureOf(node.run());
    await node.started;
    reconfigure('max_subscriptions: 10');
    await server.restart();
    expect(await ran).toMatchObject({ code: 'SUBSCRIBE_FAILED', ...cause });
  });
});
