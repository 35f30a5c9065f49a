import { expect, it } from 'vitest';
import { listenAsOther, SECRET } from './mistakes.fixtures.ts';
import { A, B, virtualWorld } from './virtual-nodes.ts';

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
