/** Simulated nodes that serve keys, and the node `gate`, which only calls them. */
import { assign, createMachine } from 'xstate';
import { reply } from '../../src/index.ts';
import {
  type ActorHandlerOptions,
  actorHandler,
  Client,
  type KeyBehavior,
  type MeshTransportOptions,
  meshTransport,
  message,
  Node,
  type ServerHandler,
} from '../../src/sharding/index.ts';
import {
  createSimulation,
  type SimulatedNode,
  type SimulationOptions,
} from '../../src/testing/index.ts';

export const SHARDS = 16;
export const KEYS = Array.from({ length: 12 }, (_, at) => `k${at}`);

/** Appends `n` of each `add` to its log, and replies with the length. */
export const room = createMachine({
  id: 'room',
  context: { log: [] as unknown[] },
  on: {
    add: {
      actions: [
        assign({ log: ({ context, event }) => [...context.log, event.n] }),
        reply(({ context }) => context.log.length),
      ],
    },
    get: { actions: reply(({ context }) => context.log) },
  },
});

type HandlerOf = (node: SimulatedNode) => ServerHandler;

export const moving =
  (
    behaviorOf: (node: SimulatedNode) => KeyBehavior = () => room,
    options: Partial<ActorHandlerOptions> = {},
  ): HandlerOf =>
  (node) =>
    actorHandler(() => behaviorOf(node), {
      cacheSize: 1_024,
      clock: node.clock,
      handOver: true,
      ...options,
    });

export async function rooms(
  handlerOf: HandlerOf,
  options: SimulationOptions = {},
  limits: MeshTransportOptions = {},
) {
  const warnings: string[] = [];
  const sim = createSimulation({
    nodes: ['gate', 'a', 'b', 'c', 'd', 'e'].map((name) => ({
      name,
      seeds: name === 'gate' ? [] : ['gate'],
    })),
    network: { latencyMs: { min: 1, max: 5 } },
    maxTraceLines: 1,
    onStart: ({ cluster }) => {
      cluster.events$.subscribe((event) => {
        if (event.type === 'warning' && !event.code.includes('SECRET'))
          warnings.push(`${event.code}: ${event.message}`);
      });
    },
    ...options,
  });
  async function start(name: string) {
    sim.start(name);
    await sim.until(() => sim.node(name).status === 'running');
  }
  function clientOn(name: string) {
    const { cluster, clock } = sim.node(name);
    return new Client({ transport: meshTransport(cluster), numShards: SHARDS, clock });
  }
  function serve(name: string) {
    const { cluster, clock } = sim.node(name);
    const transport = meshTransport(cluster, limits);
    const node = new Node({
      transport,
      numShards: SHARDS,
      handler: handlerOf(sim.node(name)),
      clock,
    });
    node.run().catch(() => {});
    return { node, transport };
  }
  async function join(name: string) {
    await start(name);
    const served = serve(name);
    await sim.settle(served.node.started);
    await sim.advance(100);
    return served;
  }
  async function stop(name: string) {
    await sim.settle(sim.node(name).cluster.stop());
    sim.kill(name);
  }
  await start('gate');
  const client = clientOn('gate');
  /** Resolves to the reply, or to the code and `delivered` of the error. */
  const ask = (key: string, type: string, n?: unknown, timeoutMs = 5_000): Promise<unknown> =>
    client
      .key(key)
      .request(message(type), { n }, { timeoutMs })
      .catch(({ code, delivered }) => `${code}, ${delivered}`);
  const askAll = (type: string, n?: unknown) =>
    sim.settle(Promise.all(KEYS.map((key) => ask(key, type, n))));
  return { sim, warnings, client, clientOn, start, serve, join, stop, ask, askAll };
}

export const forAll = <T>(value: T): T[] => KEYS.map(() => value);
