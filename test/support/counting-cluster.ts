/** A simulated cluster whose nodes count events, in a singleton and in rooms. */
import { assign, createMachine, fromCallback } from 'xstate';
import { reply } from '../../src/machine.ts';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { createSimulation, type Simulation } from '../../src/testing/index.ts';

const KEYS = Array.from({ length: 12 }, (_, at) => `room ${at}`);
const PATIENT = { timeoutMs: 30_000 };

export const latency = (ms: number) => ({ latencyMs: { min: ms, max: ms } });

const counter = createMachine({
  context: { count: 0 },
  invoke: { id: 'presence', src: 'presence' },
  on: {
    add: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ context }: { context: { count: number } }) => context.count),
      ],
    },
  },
});

interface Options {
  readonly seed?: number;
  readonly names?: readonly string[];
  /** The nodes that the test starts itself. */
  readonly later?: readonly string[];
  /** The default is the first node. */
  readonly seeds?: readonly string[];
  readonly latencyMs?: number;
  readonly minNodes?: number;
  readonly isCandidate?: (name: string) => boolean;
  readonly hasRooms?: boolean;
  readonly config?: object;
}

/** Resolves once the singleton has counted one event, and so has each room if there are rooms. */
export async function countingCluster(options: Options = {}) {
  const { seed = 1, names = ['a', 'b', 'c'], later = [], latencyMs = 1, minNodes = 1 } = options;
  const { seeds = names.slice(0, 1), hasRooms = false, config = {} } = options;
  const handles = new Map<string, Rooms>();
  /** The nodes that run the singleton, and those that have started it, in order. */
  const holders = new Set<string>();
  const starts: string[] = [];
  const losses: string[] = [];
  const sim = createSimulation({
    seed,
    config,
    nodes: names.map((name) => ({ name, seeds: seeds.filter((other) => other !== name) })),
    network: latency(latencyMs),
    maxTraceLines: 1,
    onStart: ({ name, cluster }) => {
      const presence = fromCallback(() => {
        holders.add(name);
        starts.push(name);
        return () => holders.delete(name);
      });
      const machine = counter.provide({ actors: { presence: fromCallback(() => {}) } });
      if (hasRooms) handles.set(name, rooms(cluster, { name: 'lots', machine, input: () => ({}) }));
      if (options.isCandidate?.(name) ?? true)
        cluster.actors.behaviors.register('tally', counter.provide({ actors: { presence } }));
      cluster.onStatusChange((status) => status === 'running' && offer(name).catch(() => {}));
      cluster.events$.subscribe((event) => {
        if (event.type === 'warning' && event.code === 'CHARTMESH_STATE_LOST')
          losses.push(`${name}: ${event.message}`);
      });
    },
  });
  const offer = (name: string) =>
    sim.node(name).cluster.actors.singleton('tally', { handOver: true, minNodes });
  const within = { withinMs: 70_000 };
  const self = {
    sim,
    starts,
    losses,
    holder: () => [...holders][0] ?? 'nobody',
    others: (name: string) => names.filter((each) => each !== name && !later.includes(each)),
    add: async (from: string) =>
      sim.settle((await sim.settle(offer(from))).ask({ type: 'add' }, PATIENT), within),
    /** Resolves to the different counts of the rooms. */
    addToRooms: async (from: string) => {
      const asks = KEYS.map((key) => handles.get(from)?.get(key).ask({ type: 'add' }, PATIENT));
      return [...new Set(await sim.settle(Promise.all(asks), within))].sort();
    },
    kill: (name: string) => {
      sim.kill(name);
      holders.delete(name);
    },
    pause: async (name: string, ms: number) => {
      sim.freeze(name);
      await sim.advance(ms);
      sim.thaw(name);
    },
    /** Stops a node and ends its process. Resolves to the duration of the stop. */
    stop: async (name: string, meanwhile?: () => Promise<unknown>) => {
      const since = sim.clock.now();
      const tookMs = sim
        .node(name)
        .cluster.stop()
        .then(() => sim.clock.now() - since);
      await meanwhile?.();
      await sim.settle(tookMs);
      self.kill(name);
      return tookMs;
    },
  };
  const first = names.filter((name) => !later.includes(name));
  sim.start(first);
  await sim.waitForConvergence();
  await sim.advance(3_000);
  await self.add(`${first[0]}`);
  if (hasRooms) await self.addToRooms(`${first[0]}`);
  return self;
}

/** Spawns a server on the node, and resolves to the time from the stop until its `terminate`. */
export async function msUntilTerminate(
  sim: Simulation,
  name: string,
  stop: () => Promise<unknown>,
) {
  const { actors } = sim.node(name).cluster;
  let terminatedAt = Infinity;
  actors.behaviors.register('buffer', {
    init: () => 0,
    handleCall: () => [0, 0],
    handleCast: () => 0,
    terminate: () => {
      terminatedAt = sim.clock.now();
    },
  });
  await sim.settle(actors.spawn('buffer'));
  const since = sim.clock.now();
  await stop();
  return terminatedAt - since;
}
