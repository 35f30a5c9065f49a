import { expect, it } from 'vitest';
import type { Link } from '../../src/ports.ts';
import { A, B, virtualWorld, type World } from './virtual-nodes.ts';

const SECRET = 'a secret of enough length';

/** A program that is not a node, at port 80 of the first machine. */
function listenAsOther(world: World, link: (link: Link) => void): void {
  const handlers = { listening: () => {}, failed: () => {}, link };
  world.network.host(A, world.clock.node()).listen({ host: A, port: 80 }, handlers);
}

/** What a node prints when it joins with these options. */
async function printedBy(config: object, ofSeed: object = {}): Promise<readonly string[]> {
  const world = virtualWorld();
  const printed: string[] = [];
  const b = world.node(B, { warn: (message) => printed.push(message) });
  await world.start(world.node(A), { host: A, clusterSecret: SECRET, ...ofSeed });
  listenAsOther(world, (link) => {
    link.open({ data: () => {}, drain: () => {}, closed: () => {} });
    link.write(Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'));
    link.end();
  });
  await world.start(b, { host: B, clusterSecret: SECRET, ...config });
  await world.advance(5_000);
  return printed;
}

it.each([
  ['a wrong name', { seeds: ['x@10.0.0.1:4369'] }, /a@10\.0\.0\.1:4369 answers there; correct/],
  ['another name of the cluster', { seeds: ['10.0.0.1:4369'], clusterName: 'x' }, /`clusterName`/],
  ['another program', { seeds: ['10.0.0.1:80'] }, /\(protocol\).*correct the port of the seed/],
  [
    'a secret with a line break',
    { seeds: ['10.0.0.1:4369'], clusterSecret: `${SECRET}\n` },
    /The secret of this node ends with white space/,
  ],
])('a misconfigured seed (%s) causes one warning that names the cause', async (_, config, text) => {
  expect(await printedBy(config)).toEqual([expect.stringMatching(text)]);
});

it("the warning about differing secrets mentions trailing white space, even if it is the seed's secret that has it", async () => {
  const ofSeed = { clusterSecret: `${SECRET}\n` };
  expect(await printedBy({ seeds: ['10.0.0.1:4369'] }, ofSeed)).toEqual([
    expect.stringMatching(/Trailing white space is part of a secret/),
  ]);
});

it.each([
  ['a seed that never answers is printed after a minute, once', ['10.0.0.9:4369'], 1],
  ['a node whose only seed is itself prints nothing', ['10.0.0.2:4369'], 0],
])('warnings about staying alone: %s', { tags: 'slow' }, async (_, seeds, count) => {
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

it('a seed that closes each connection causes exactly one warning', {
  tags: 'slow',
}, async () => {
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

it('a node that has been connected once prints no warning about its seeds when it is alone later', async () => {
  const world = virtualWorld();
  const printed: string[] = [];
  const a = world.node(A);
  const b = world.node(B, { warn: (message) => printed.push(message) });
  await world.start(a, { host: A, clusterSecret: SECRET });
  await world.start(b, { host: B, clusterSecret: SECRET, seeds: ['10.0.0.1:4369'] });
  await world.advance(1_000);
  const stopped = a.cluster.stop();
  await world.advance(300_000);
  await stopped;
  expect(printed).toEqual([]);
});
