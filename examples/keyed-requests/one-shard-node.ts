// One node has all 16 shards, and a client asks by key.
import { Client, memoryTransport, Node } from 'chartmesh/sharding';

const transport = memoryTransport();

const node = new Node({
  nodeId: 'node-1',
  transport,
  shards: Array.from({ length: 16 }, (_, shard) => shard),
  handler: ({ type, data }) => `${type}: hello, ${Buffer.from(data).toString()}`,
});
const run = node.run();
await node.started;

const client = new Client({ transport, numShards: 16 });
const answer = await client.requestKey('user-123', 'GetUser', 'Ada');
console.log(Buffer.from(answer).toString());

await node.stop();
await run;
await transport.close();
