import { Actors } from '../../src/actors/actors.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { A, B, virtualWorld } from '../api/virtual-nodes.ts';
import { allOrFew } from '../support/cases.ts';

export const A_ID = NodeId.parse('a@10.0.0.1:4369');
const B_ID = NodeId.parse('b@10.0.0.2:4369');
export const OLD = 'old-secret-of-16-bytes';
export const NEW = 'new-secret-of-16-bytes';
export const SEEDS = allOrFew([1, 2, 3, 4, 5, 6, 7, 8], [1]);

/** Two nodes with hops of 5 to 60 ms. An actor on each node records its messages. */
export async function noters(
  seed: number,
  limits: { readonly closeTimeoutMs?: number } = {},
  pace = {},
) {
  const world = virtualWorld(seed, { min: 5, max: 60 });
  const ends = [];
  for (const host of [A, B]) {
    const actors = new Actors();
    const heard: unknown[] = [];
    actors.behaviors.register('noter', (message: unknown) => {
      heard.push(message instanceof Uint8Array ? message.length : message);
      return message;
    });
    ends.push({ node: world.node(host, { actors }), actors, heard });
  }
  const [a, b] = ends;
  if (!a || !b) throw new Error('there are two ends');
  const shared = { clusterSecret: [OLD], limits: { secretGraceMs: 1_000, ...limits }, ...pace };
  await world.start(a.node, { host: A, ...shared });
  await world.start(b.node, { host: B, seeds: [A_ID], ...shared });
  await world.advance(500);
  let opened = 0;
  a.node.cluster.events$.subscribe(({ type }) => {
    if (type === 'session.opened') opened += 1;
  });
  const refs: Ref[] = [];
  void a.actors.spawn('noter', { on: B_ID }).then((ref) => refs.push(ref));
  await world.advance(500);
  void b.actors.spawn('noter', { on: A_ID }).then((ref) => refs.push(ref));
  await world.advance(500);
  const [toB, toA] = refs;
  if (!toB || !toA) throw new Error('both were spawned');
  const changeSecret = () => {
    for (const { node } of [a, b]) node.cluster.setSecrets([NEW, OLD]);
  };
  return { world, a, b, toA, toB, changeSecret, opened: () => opened };
}
