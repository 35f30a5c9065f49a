import { expect, test } from 'vitest';
import { NameError } from '../../src/index.ts';
import { A, B, type VirtualNode, virtualWorld, type World } from './virtual-nodes.ts';

const seeds = ['a@10.0.0.1:4369'];

async function serve(world: World, { cluster: { actors } }: VirtualNode, name = 'mailer') {
  if (!actors.behaviors.has('echo')) actors.behaviors.register('echo', (text: string) => text);
  const serving = actors.spawn('echo').then(async (ref) => {
    await actors.register(name, ref);
    return ref;
  });
  await world.advance(10);
  return serving;
}

function holdersOn({ cluster }: VirtualNode) {
  const seen: unknown[] = [];
  const holders$ = cluster.actors.whereis$('mailer');
  return { seen, subscription: holders$.subscribe((ref) => seen.push(ref?.nodeId[0])) };
}

test('`whereis$` follows the holder of a name across the starts and stops of both nodes', async () => {
  const world = virtualWorld();
  const [a, b] = [world.node(A), world.node(B)];
  const { seen } = holdersOn(a);
  await world.start(a, { host: A });
  await world.start(b, { host: B, seeds });
  const first = await serve(world, b);
  await serve(world, b, 'another name');
  expect(seen).toEqual([undefined, 'b']);
  expect(holdersOn(a).seen).toEqual(['b']);

  void first.stop();
  await world.advance(10);
  await serve(world, b);
  void b.cluster.stop();
  await world.advance(50);
  expect(seen.slice(2)).toEqual([undefined, 'b', undefined]);

  await serve(world, a);
  void a.cluster.stop();
  await world.advance(50);
  await world.start(a, { host: A });
  await serve(world, a);
  expect(seen.slice(5)).toEqual(['a', undefined, 'a']);
});

test('after a name conflict, `whereis$` emits the winner only on the node where the holder has changed', async () => {
  const world = virtualWorld();
  const [a, b] = [world.node(A), world.node(B)];
  await world.start(a, { host: A });
  await world.start(b, { host: B });
  await serve(world, a);
  await serve(world, b);
  const [onA, onB] = [holdersOn(a), holdersOn(b)];
  void b.cluster.connect('a@10.0.0.1:4369');
  await world.advance(50);
  expect([onA.seen, onB.seen]).toEqual([['a'], ['b', 'a']]);
});

test('unsubscribing from `whereis$` does not affect other subscribers for the same name', async () => {
  const world = virtualWorld();
  const a = world.node(A);
  await world.start(a, { host: A });
  const [ended, kept] = [holdersOn(a), holdersOn(a)];
  ended.subscription.unsubscribe();
  await serve(world, a);
  expect([ended.seen, kept.seen]).toEqual([[undefined], [undefined, 'a']]);
});

test('`whereis$` throws NameError for an invalid name, before any subscription', () => {
  expect(() => virtualWorld().node(A).cluster.actors.whereis$('')).toThrow(NameError);
});
