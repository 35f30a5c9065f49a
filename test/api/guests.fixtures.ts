import type { LocalCluster } from '../../src/api/cluster.ts';
import type { ClusterConfig } from '../../src/api/config/config.ts';
import { type GuestConfig, joinAsGuest } from '../../src/api/guest.ts';
import type { ClusterEvent } from '../../src/index.ts';
import { A, PACE, type VirtualNode, virtualWorld } from './virtual-nodes.ts';

export const SEED = `a@${A}:4369`;
export const G = '10.0.0.9';

/** Nodes that share one seed, and helpers that connect guests to them. */
export async function cluster(addresses: readonly string[], config: Partial<ClusterConfig> = {}) {
  const world = virtualWorld();
  const nodes: VirtualNode[] = [];
  const events: ClusterEvent[][] = [];
  const add = async (host: string, nodeName = `n${nodes.length}`) => {
    const node = world.node(host);
    const own: ClusterEvent[] = [];
    node.cluster.events$.subscribe((event) => own.push(event));
    const seeds = nodes.length > 0 ? [SEED] : [];
    await world.start(node, { nodeName, ...config, host, seeds });
    nodes.push(node);
    events.push(own);
    return node.cluster;
  };
  for (const [at, host] of addresses.entries()) await add(host, 'abcdefgh'[at]);
  await world.advance(100);
  /** Lets the clock run until the promise settles. */
  const settled = async <T>(promise: Promise<T> | T): Promise<T> => {
    let isOver = false;
    const over = () => {
      isOver = true;
    };
    Promise.resolve(promise).then(over, over);
    for (let steps = 0; !isOver && steps < 10_000; steps += 1) await world.advance(1);
    if (!isOver) throw new Error('the promise has not settled within ten virtual seconds');
    return promise;
  };
  const visitor = (host = G) => world.node(host, { isGuest: true, defaultHost: () => host });
  const join = (guest: VirtualNode, more: Partial<GuestConfig> | object = {}) =>
    joinAsGuest(guest.cluster, { ...PACE, seeds: SEED, ...more });
  const visit = (more?: Partial<GuestConfig>) => settled(join(visitor(), more));
  const clusters = nodes.map((node) => node.cluster);
  const { network } = world;
  return { world, network, nodes, clusters, events, add, settled, visitor, join, visit };
}

export const known = (of: LocalCluster) => of.getNodeIds().map((id) => id.split('@')[0]);
export const names = (of: LocalCluster) => of.getConnectedNodes().map(({ id }) => id.split('@')[0]);
