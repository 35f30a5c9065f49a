import type { Link } from '../../src/ports.ts';
import { A, type World } from './virtual-nodes.ts';

export const SECRET = 'a secret of enough length';

/** A program that is not a node, at port 80 of the first machine. */
export function listenAsOther(world: World, link: (link: Link) => void): void {
  const handlers = { listening: () => {}, failed: () => {}, link };
  world.network.host(A, world.clock.node()).listen({ host: A, port: 80 }, handlers);
}
