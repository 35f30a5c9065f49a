import { Actors } from '../../../src/actors/actors.ts';
import type { Ref } from '../../../src/actors/refs/ref.ts';
import type { ClusterConfig, ClusterEvent } from '../../../src/index.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { createCounters } from '../../../src/system/counters.ts';
import { A, B, virtualWorld } from '../../api/virtual-nodes.ts';

export const A_ID = NodeId.parse('a@10.0.0.1:4369');
export const B_ID = NodeId.parse('b@10.0.0.2:4369');

/** Two nodes on a virtual clock; a has a reference to an actor of b. */
export async function virtualEnds(config: Omit<Partial<ClusterConfig>, 'host'> = {}) {
  const world = virtualWorld();
  const counters = createCounters();
  const events: ClusterEvent[] = [];
  const actors = new Actors();
  const a = { node: world.node(A, { actors, counters }), counters };
  const thereActors = new Actors();
  let heard = 0;
  thereActors.behaviors.register('echo', (message: unknown) => {
    heard += 1;
    return message;
  });
  const b = world.node(B, { actors: thereActors });
  await world.start(a.node, { ...config, host: A });
  await world.start(b, { ...config, host: B, seeds: [A_ID] });
  await world.advance(500);
  a.node.cluster.events$.subscribe((event) => events.push(event));
  const refs: Ref[] = [];
  void actors.spawn('echo', { on: B_ID }).then((ref) => refs.push(ref));
  await world.advance(500);
  const [ref] = refs;
  if (!ref) throw new Error('it was spawned');
  const dead = () => events.filter((event) => event.type === 'letter.dead');
  return { world, a: a.node, b, counters, ref, dead, heard: () => heard };
}
