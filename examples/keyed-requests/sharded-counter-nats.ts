// Counters by key on three nodes, each in a process of its own; a fourth process asks them over
// NATS.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import {
  Client,
  keyHandler,
  message,
  messageHandler,
  Node,
  natsTransport,
  on,
  shardsForNode,
} from 'chartmesh/sharding';
import { findNatsServer } from '../support/nats-server.ts';

const NUM_SHARDS = 64;
const NODE_IDS = ['node-1', 'node-2', 'node-3'];
const add = message<{ readonly by: number }, { readonly count: number }>('add');

const [, , nodeId, servers] = process.argv;
if (nodeId && servers) await serve(nodeId, servers);
else await ask();

/** Until the process that has started this one lets go of it. */
async function serve(nodeId: string, servers: string): Promise<void> {
  const transport = await natsTransport({ servers });
  const handler = keyHandler(() => {
    let count = 0;
    return messageHandler(
      on(add, ({ by }) => {
        count += by;
        return { count };
      }),
    );
  });
  const shards = shardsForNode(nodeId, NODE_IDS, NUM_SHARDS);
  const node = new Node({ nodeId, transport, shards, handler });
  process.once('disconnect', () => void node.stop());
  const running = node.run();
  await node.started;
  process.send?.('ready');
  await running;
  await transport.close();
}

async function ask(): Promise<void> {
  const server = await findNatsServer();
  if (server === null) {
    console.log('no NATS server: install nats-server, or say in NATS_URL where one is');
    return;
  }
  const program = fileURLToPath(import.meta.url);
  const children = NODE_IDS.map((id) => fork(program, [id, server.url]));
  await Promise.all(children.map((child) => once(child, 'message')));

  const transport = await natsTransport({ servers: server.url });
  const client = new Client({ transport, numShards: NUM_SHARDS });
  const shards = Array.from({ length: NUM_SHARDS }, (_, shard) => shard);
  const owners = await Promise.all(shards.map((shard) => client.shard(shard).getNodeInfo()));
  const processes = new Set(owners.map(({ nodeId }) => nodeId)).size;
  console.log(`${NUM_SHARDS} shards are owned by ${processes} processes`);
  for (const key of ['user-1', 'user-123', 'user-5']) {
    await client.key(key).request(add, { by: 2 });
    const { count } = await client.key(key).request(add, { by: 3 });
    const info = await client.key(key).getNodeInfo();
    console.log(`${key} counts ${count} on ${info.nodeId}`);
  }

  await transport.close();
  for (const child of children) child.disconnect();
  await Promise.all(children.map((child) => once(child, 'exit')));
  server.stop();
  console.log('all processes have ended');
}
