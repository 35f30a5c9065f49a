import type { Network } from '../../src/ports.ts';
import type { VirtualNode, World } from './virtual-nodes.ts';

export const LATER = '10.0.0.4';
export const SEEDS = ['10.0.0.2:4369'];
/** Makes a node advertise a loopback address, as if its host had no network at the start. */
export const hidden = {
  advertise: (_: unknown, done: (host: string) => void) => done('127.0.0.1'),
};

export function met(...nodes: readonly VirtualNode[]): readonly number[] {
  return nodes.map(({ cluster }) => cluster.getConnectedNodeCount());
}

/** A node whose machine gets another address when `move` is called. */
export function movable(world: World, from: string, to: string) {
  const hosts = [world.network.host(from), world.network.host(to)] as const;
  let here: Network = hosts[0];
  const network: Network = {
    dial: (target, done) => here.dial(target, done),
    listen: (at, handlers) => {
      const first = hosts[0].listen({ ...at, host: from }, handlers);
      const second = hosts[1].listen({ ...at, host: to }, { ...handlers, listening: () => {} });
      return {
        close: (done) => {
          second.close(() => {});
          first.close(done);
        },
      };
    },
  };
  const move = () => {
    here = hosts[1];
    world.network.vanish(from);
  };
  return { node: world.node(from, { network }), move };
}
