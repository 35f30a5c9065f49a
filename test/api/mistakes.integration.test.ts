import { expect, it } from 'vitest';
import { listenAsOther, SECRET } from './mistakes.fixtures.ts';
import { B, virtualWorld } from './virtual-nodes.ts';

it.each([
  ['a seed that never answers is printed after a minute, once', ['10.0.0.9:4369'], 1],
  ['a node whose only seed is itself prints nothing', ['10.0.0.2:4369'], 0],
])('warnings about staying alone: %s', async (_, seeds, count) => {
  const world = virtualWorld();
  const printed: string[] = [];
  const b = world.node(B, { warn: (message) => printed.push(message) });
  await world.start(b, { host: B, clusterSecret: SECRET, seeds });
  await world.advance(50_000);
  expect(printed).toEqual([]);
  await world.advance(300_000);
  const text = /^this node has met no other node .* at the seed 10\.0\.0\.9:4369 \(unreachable\)/;
  expect(printed).toEqual(new Array(count).fill(expect.stringMatching(text)));
});

it('a seed that closes each connection causes exactly one warning', async () => {
  const world = virtualWorld();
  const printed: string[] = [];
  const b = world.node(B, { warn: (message) => printed.push(message) });
  listenAsOther(world, (link) => link.destroy());
  await world.start(b, { host: B, clusterSecret: SECRET, seeds: ['10.0.0.1:80'] });
  await world.advance(300_000);
  expect(printed).toEqual([
    'this node has met no other node since its start. The seed 10.0.0.1:80 is not accepting connections ' +
      '(busy): correct the seed, or start a node there',
  ]);
});
