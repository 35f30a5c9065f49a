/** A simulated cluster whose nodes have `waitForNodes`, and whose only seed is the node n1. */
import { assign, createMachine } from 'xstate';
import { drawLinks, drawPauseMs, isSlowSeed, pick, slowDown } from '../../campaigns/slow-links.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { rooms } from '../../src/rooms/index.ts';
import { Client, meshTransport, Node } from '../../src/sharding/index.ts';
import { type SeededRandom, seededRandom } from '../../src/testing/clock/random.ts';
import { createSimulation, type SimulatedNode, type Simulation } from '../../src/testing/index.ts';
import { chance, whole } from './draw.ts';
import type { Breach } from './scene.ts';

export const SEED = 'n1';
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

const chat = createMachine({
  context: { lines: 0 },
  entry: 'created',
  on: { say: { actions: assign({ lines: ({ context }) => context.lines + 1 }) } },
});

interface Application {
  /** Sends an event to each room, and resolves to the number that were acknowledged. */
  say(): Promise<number>;
  lines(): Promise<number>;
  /** Calls a new room, a new entity and the keyed handlers. Any of these calls may fail. */
  call(): void;
}

export class GatheringWorld {
  readonly sim: Simulation;
  readonly random: SeededRandom;
  readonly names: readonly string[];
  readonly waitForNodes: number;
  readonly baseDelayMs: number;
  readonly applications = new Map<string, Application>();
  /** The times of the warnings of each node's current process. */
  readonly warnedAtMs = new Map<string, number[]>();
  /** The first broken rule. */
  breach: Breach | null = null;
  /** Draws the links and the pauses, if the seed has slow links. */
  readonly #slowness: SeededRandom | null;
  readonly #dials: string[] = [];
  /** The nodes whose current run has registered its name. */
  readonly #named = new Set<string>();

  constructor(seed: number, hasApplication: boolean) {
    const random = seededRandom(seed).fork('gathering');
    this.random = random;
    this.waitForNodes = whole(random, 2, 3);
    this.baseDelayMs = whole(random, 500, 1_000);
    const length = this.waitForNodes + whole(random, 1, 2);
    this.names = Array.from({ length }, (_, index) => `n${index + 1}`);
    const fast = { latencyMs: { min: 1, max: whole(random, 1, 20) } };
    this.#slowness = isSlowSeed(seed) ? seededRandom(seed).fork('links') : null;
    const links = this.#slowness && drawLinks(this.#slowness, this.names);
    this.sim = createSimulation({
      seed,
      nodes: this.names.map((name) => ({ name, seeds: [SEED] })),
      network: links?.network ?? fast,
      config: {
        waitForNodes: this.waitForNodes,
        reconnectBaseDelayMs: this.baseDelayMs,
        reconnectMaxDelayMs: 120_000,
      },
      ports: (_, { network }) => ({
        network: {
          listen: (...given) => network.listen(...given),
          dial: (address, ...rest) => {
            this.#dials.push(address.host);
            return network.dial(address, ...rest);
          },
        },
      }),
      onStart: (node) => {
        this.#watch(node);
        if (hasApplication) this.applications.set(node.name, this.#application(node));
      },
    });
    if (links) slowDown(this.sim, links);
  }

  /** Records a broken rule, unless the condition holds. */
  expect(holds: boolean, rule: string, what: string): void {
    if (!holds) this.breach ??= { rule, atMs: this.sim.clock.now(), who: 'gathering', what };
  }

  /**
   * Runs the simulation for `periodMs`, and returns how often each other node has dialled `name` on
   * average.
   */
  dialsTo(name: string, periodMs: number): number {
    this.#dials.length = 0;
    this.sim.run(periodMs);
    const { address } = this.sim.node(name);
    const others = this.sim.nodes.filter((node) => node.name !== name && node.status !== 'off');
    return this.#dials.filter((host) => host === address).length / others.length;
  }

  /** Stops a node gracefully, and ends its process. On slow links, another may pause meanwhile. */
  async end(name: string): Promise<void> {
    const { sim } = this;
    const others = sim.nodes.filter((node) => node.name !== name && node.status === 'running');
    const pause = this.#pauseOneOf(others);
    await sim.settle(sim.node(name).cluster.stop());
    sim.kill(name);
    if (pause) await sim.settle(pause);
  }

  #pauseOneOf(nodes: readonly SimulatedNode[]): Promise<void> | null {
    const random = this.#slowness;
    if (random === null || nodes.length === 0 || chance(random, 0.5)) return null;
    const { name } = pick(random, nodes);
    const { promise, resolve } = Promise.withResolvers<void>();
    this.sim.freeze(name);
    this.sim.clock.setTimeout(resolve, drawPauseMs(random));
    return promise.then(() => this.sim.thaw(name));
  }

  #watch({ name, cluster, clock }: SimulatedNode): void {
    const warnedAtMs: number[] = [];
    this.warnedAtMs.set(name, warnedAtMs);
    this.#named.delete(name);
    const namedBefore = [...this.#named];
    cluster.events$.subscribe((event) => {
      if (event.type === 'warning' && event.code === 'CHARTMESH_WAITING_FOR_NODES')
        warnedAtMs.push(clock.now());
    });
    cluster.actors.behaviors.register('idle', () => {});
    cluster.onStatusChange(async (status) => {
      if (status !== 'running') return;
      const peers = cluster.getConnectedNodes().map(({ id }) => id.slice(0, id.indexOf('@')));
      const isEnough = peers.length + 1 >= this.waitForNodes;
      this.expect(isEnough, 'W1', `${name} runs with ${peers.length} peers`);
      for (const peer of peers.filter((each) => namedBefore.includes(each))) {
        const isKnown = cluster.actors.whereis(peer) !== undefined;
        this.expect(isKnown, 'W1', `${name} runs without the names of ${peer}`);
      }
      await cluster.actors.register(name, await cluster.actors.spawn('idle'));
      this.#named.add(name);
    });
  }

  /**
   * Sets up rooms, entities, a singleton and keyed handlers as early as each API allows, and checks
   * that none gets work while the node still waits for other nodes.
   */
  #application({ name, cluster, clock }: SimulatedNode): Application {
    let hasRun = false;
    cluster.onStatusChange((status) => {
      hasRun ||= status === 'running';
    });
    const took = (what: string) => this.expect(hasRun, 'W2', `${name} took ${what} while waiting`);
    const machine = chat.provide({ actions: { created: () => took('a room') } });
    const chats = rooms(cluster, { name: 'chats', machine });
    const probe = (what: string) => createMachine({ entry: () => took(what) });
    const jobs = entities(cluster, defineKind({ name: 'jobs', machine: probe('an entity') }));
    cluster.actors.behaviors.register('leader', probe('a singleton'));
    const clients: Client[] = [];
    clock.setTimeout(() => {
      const ignore = () => {};
      cluster.actors.singleton('leader', { handOver: false }).catch(ignore);
      const handler = () => {
        took('a keyed request');
        return new Uint8Array();
      };
      for (const shards of [{ numShards: 4 }, { shards: [0, 1, 2, 3] }]) {
        const transport = meshTransport(cluster, { name: Object.keys(shards).join() });
        const server = new Node({ transport, handler, clock, ...shards });
        server.run().catch(ignore);
        if ('numShards' in shards)
          server.shards$.subscribe(({ length }) => length > 0 && took('a shard'));
        clients.push(new Client({ transport, numShards: 4, clock }));
      }
    }, 1);
    return {
      say: async () => {
        const said = KEYS.map(async (key) => (await chats.create(key)).ask({ type: 'say' }));
        return (await Promise.allSettled(said)).filter(({ status }) => status === 'fulfilled')
          .length;
      },
      lines: async () => (await chats.list()).reduce((sum, { context }) => sum + context.lines, 0),
      call: () => {
        const key = `${name} at ${clock.now()}`;
        const keyed = clients.map((client) => client.requestKey(key, 'ping', new Uint8Array()));
        void Promise.allSettled([chats.create(key), jobs.create(key), ...keyed]);
      },
    };
  }
}
