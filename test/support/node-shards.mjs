// Keyed requests in a child process: a share of the shards, and loops of requests.
import { Client, meshTransport, Node } from '../../dist/sharding/index.js';

const PAUSE_MS = 5;
/** After this number of attempts, a retrying client counts the request as lost. */
const MAX_TRIES = 200;

const timeNow = () => Number(process.hrtime.bigint()) / 1e6;
const pause = () => new Promise((resolve) => setTimeout(resolve, PAUSE_MS));

export function shardCommands(cluster) {
  let transport = null;
  let node = null;
  let asking = null;
  const mesh = () => {
    transport ??= meshTransport(cluster);
    return transport;
  };

  async function ask(client, state) {
    state.asked += 1;
    const key = `key ${state.asked}`;
    for (let tries = 1; ; tries += 1) {
      const startedAt = timeNow();
      try {
        const by = Buffer.from(await client.requestKey(key, 'who')).toString();
        state.by[by] = (state.by[by] ?? 0) + 1;
        return;
      } catch ({ code, delivered, nodeId }) {
        const at = timeNow();
        const failure = { code, delivered, nodeId, at, tookMs: at - startedAt };
        state.failures.push({ ...failure, shard: client.shardOf(key) });
      }
      if (!state.isRetrying) return pause();
      if (tries === MAX_TRIES) {
        state.lost += 1;
        return;
      }
      await pause();
    }
  }

  return {
    /**
     * Serves a share of the shards, which are divided among all nodes that have run this command.
     */
    async serveShards(numShards) {
      const handler = async () => {
        await pause();
        return cluster.getLocalNodeId();
      };
      node = new Node({ transport: mesh(), numShards, handler });
      void node.run();
      await node.started;
    },
    shards: () => node.shards,
    async stopServing() {
      await node.stop();
      await transport.close();
    },
    startRequests(numShards, inFlight, isRetrying) {
      const client = new Client({ transport: mesh(), numShards });
      const state = { isOn: true, isRetrying, asked: 0, lost: 0, by: {}, failures: [] };
      const loop = async () => {
        while (state.isOn) await ask(client, state);
      };
      asking = { state, loops: Promise.all(Array.from({ length: inFlight }, loop)) };
    },
    /** Resolves to the time when every shard has answered. */
    async allAnswered(numShards) {
      const client = new Client({ transport: mesh(), numShards });
      const answered = async (shard) => {
        const isThere = await client.requestShard(shard, 'who').then(
          () => true,
          () => false,
        );
        if (isThere) return;
        await pause();
        await answered(shard);
      };
      await Promise.all(Array.from({ length: numShards }, (_, shard) => answered(shard)));
      return timeNow();
    },
    async stopRequests() {
      asking.state.isOn = false;
      await asking.loops;
      return asking.state;
    },
  };
}
