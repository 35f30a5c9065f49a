import { assign, setup } from 'xstate';
import type { StoreClusterConfig } from '../../../src/api/config/config.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import type { MemoryStoreOptions } from '../../../src/durable/store/memory/memory-store.ts';
import { reply } from '../../../src/machine.ts';
import { seededRandom } from '../../../src/testing/clock/random.ts';
import type { ClusterPorts } from '../../../src/testing/index.ts';
import { PACE, type VirtualNode, virtualWorld } from '../virtual-nodes.ts';

export const D = '10.0.0.4';
export const SECRET = 'the secret of the shop';
export const OTHER_SECRET = 'the secret of another shop';
const KEYS = Array.from({ length: 12 }, (_, at) => `k-${at}`);

export const machine = setup({}).createMachine({
  context: { count: 0 },
  on: {
    add: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ context }) => context.count),
      ],
    },
  },
});
export const counters = defineKind({ name: 'counters', machine, input: () => undefined });

type Options = Partial<StoreClusterConfig>;

/** Simulated hosts on a virtual clock, which share one store. */
export function lab(seed = 1, storeOptions: MemoryStoreOptions = {}) {
  const world = virtualWorld(seed, { min: 1, max: 5 });
  const away = { isStore: false };
  const store = memoryStore({
    clock: world.clock,
    fate: () => (away.isStore ? { lost: 'refused' } : null),
    ...storeOptions,
  });
  let made = 0;
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 20) {
      world.clock.advance(20);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const settle = async <T>(promise: Promise<T>): Promise<T> => {
    let isOver = false;
    void Promise.allSettled([promise]).then(() => (isOver = true));
    for (let steps = 0; !isOver && steps < 1_000; steps += 1) await pass(20);
    return isOver ? promise : Promise.reject(new Error('still pending after 20 virtual seconds'));
  };
  const create = (address: string, ports: Partial<ClusterPorts> = {}) => {
    const said: string[] = [];
    made += 1;
    const warn = (message: string, code: string) => void said.push(`${code} ${message}`);
    const random = seededRandom(seed).fork(`${made}`);
    const clock = world.clock.node(0);
    const network = world.network.host(address, clock);
    const { cluster } = world.node(address, { warn, random, clock, network, ...ports });
    const kill = () => {
      clock.stop();
      world.network.kill(network);
    };
    return { cluster, clock, said, kill };
  };
  const start = async (address: string, options: Options = {}) => {
    const node = create(address);
    const config = { store, host: address, clusterSecret: SECRET, ...PACE, ...options };
    await settle(node.cluster.start(config));
    return node;
  };
  const addAll = (node: Pick<VirtualNode, 'cluster'>) => {
    const kind = entities(node.cluster, counters);
    return settle(Promise.all(KEYS.map((key) => kind.get(key).ask({ type: 'add' }))));
  };
  const listed = async () => {
    const session = await store.open('default', world.clock);
    return settle(session.nodes());
  };
  return { world, store, away, pass, settle, create, start, addAll, listed };
}

export const reasons = (...nodes: readonly Pick<VirtualNode, 'cluster'>[]) =>
  nodes.map(({ cluster }) => cluster.ready().reason);
export const peers = (...nodes: readonly Pick<VirtualNode, 'cluster'>[]) =>
  nodes.map(({ cluster }) => cluster.getConnectedNodeCount());
export const all = (count: number) => KEYS.map(() => count);
