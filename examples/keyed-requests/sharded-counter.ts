// Counters by key over three processes. Each owns its part of the shards; one is killed, and the
// others take over.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { createCluster } from 'chartmesh';
import {
  actorHandler,
  Client,
  meshTransport,
  message,
  Node,
  ShardingError,
} from 'chartmesh/sharding';
import { filter, firstValueFrom } from 'rxjs';
import { freePort } from '../support/free-port.ts';

const numShards = 64;
const keys = Array.from({ length: 40 }, (_, index) => `tenant-${index}`);
const add = message<{ readonly by: number }, { readonly sum: number }>('add');

// This program starts itself twice more, with a name and the first node as seed.
const [nodeName = 'first', ...seeds] = process.argv.slice(2);
const cluster = createCluster();
await cluster.start({
  ...{ host: '127.0.0.1', port: await freePort(), nodeName, seeds },
  clusterSecret: 'all nodes of a cluster share one secret',
});
const others =
  nodeName === 'first'
    ? ['second', 'third'].map((name) => start(name, cluster.getLocalNodeId()))
    : [];
const started = Promise.all(others.map((other) => once(other, 'message')));
await firstValueFrom(cluster.connectedNodes$.pipe(filter(({ length }) => length === 2)));

const transport = meshTransport(cluster);
const handler = actorHandler(
  () => {
    let sum = 0;
    return ({ by }: { readonly by: number }) => {
      sum += by;
      return { sum };
    };
  },
  { cacheSize: 10_000 },
);
// No shards are named: it owns its part among the nodes that are connected right now.
const node = new Node({ transport, numShards, handler });
const ran = node.run();
await node.started;

if (nodeName === 'first') await useIt();
else {
  process.send?.('started');
  await once(process, 'disconnect');
}
await node.stop();
await ran;
await handler.close();
await transport.close();
await cluster.stop();

function start(name: string, seed: string) {
  return fork(fileURLToPath(import.meta.url), [name, seed]);
}

async function useIt(): Promise<void> {
  const client = new Client({ transport, numShards });

  /**
   * While shards move nobody may take a key's requests; what no handler has seen is asked again.
   */
  async function safely<T>(ask: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await ask();
      } catch (error) {
        if (!(error instanceof ShardingError && error.retryable && error.delivered === 'no')) {
          throw error;
        }
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
    }
  }
  const count = (key: string) => safely(() => client.key(key).request(add, { by: 1 }));
  const ownerOf = async (key: string) => (await safely(() => client.key(key).getNodeInfo())).nodeId;
  const owners = async () => new Set(await Promise.all(keys.map(ownerOf)));

  await started;
  console.log(`${keys.length} keys are counted by ${(await owners()).size} processes`);

  await Promise.all(keys.map(count));
  const sums = await Promise.all(keys.map(count));
  console.log(`each has ${[...new Set(sums.map(({ sum }) => sum))].join(' or ')}`);

  const [second, third] = others;
  const before = await Promise.all(keys.map(ownerOf));
  const down = new Promise<string>((resolve) => cluster.onNodeDown(resolve));
  second?.kill('SIGKILL');
  const lost = await down;
  const after = await Promise.all(keys.map(count));
  console.log(`one was killed: they are counted by ${(await owners()).size} processes`);
  const isRight = after.every(({ sum }, index) => sum === (before[index] === lost ? 1 : 3));
  console.log(`those of the lost one count anew, the others go on: ${isRight}`);

  third?.disconnect();
  if (third) await once(third, 'exit');
}
