import { expect, test } from 'vitest';
import { parseConfig } from '../../src/api/config/config.ts';
import { metadataText } from '../../src/codec/metadata.ts';
import { encode } from '../../src/wire/codec.ts';
import { decodeControl } from '../../src/wire/messages.ts';
import { A, B, C, virtualWorld } from './virtual-nodes.ts';

const seeds = ['a@10.0.0.1:4369'];

test('`onNodeUp` receives the name and the metadata of the peer, and later heartbeats do not erase them', async () => {
  const world = virtualWorld();
  const [a, b, c] = [world.node(A), world.node(B), world.node(C)];
  const seen: unknown[] = [];
  c.cluster.onNodeUp(({ name, metadata }) => seen.push([name, metadata]));
  const given = { role: 'gateway', region: undefined };
  await world.start(a, { host: A, metadata: given });
  given.role = 'changed after the start';
  await world.start(b, { host: B, seeds });
  await world.start(c, { host: C, seeds, metadata: { role: 'pricing' } });
  await world.advance(20);
  expect(seen).toStrictEqual([
    ['a', { role: 'gateway' }],
    ['b', {}],
  ]);
  expect(c.cluster.getLocalNodeInfo().metadata).toEqual({ role: 'pricing' });
  // Heartbeats do not carry the metadata, and must not erase it.
  await world.advance(2_000);
  const { metadata } = b.cluster.getNode('c@10.0.0.3:4369') ?? {};
  expect([metadata, Object.isFrozen(metadata)]).toEqual([{ role: 'pricing' }, true]);
});

test('when a node restarts with other metadata, its peers see only the new metadata', async () => {
  const world = virtualWorld();
  const [a, b] = [world.node(A), world.node(B)];
  const seen: unknown[] = [];
  a.cluster.onNodeUp(({ metadata }) => seen.push(metadata));
  await world.start(a, { host: A, flapDamping: false });
  for (const metadata of [{ version: '1' }, { version: '2' }, undefined]) {
    await world.start(b, { host: B, seeds, metadata });
    await world.advance(20);
    void b.cluster.stop();
    await world.advance(50);
  }
  expect(seen).toEqual([{ version: '1' }, { version: '2' }, {}]);
});

test('a restarted node that is known only by gossip is not shown with the metadata from before its restart', async () => {
  const world = virtualWorld();
  const [a, b, c] = [world.node(A), world.node(B), world.node(C)];
  await world.start(a, { host: A });
  await world.start(b, { host: B, seeds, metadata: { version: '1' } });
  await world.start(c, { host: C, seeds });
  void b.cluster.stop();
  await world.advance(50);
  world.network.cut(B, C);
  await world.start(b, { host: B, seeds, joinTimeoutMs: 100, metadata: { version: '2' } });
  await world.advance(3_000);
  const onC = c.cluster.getNodes().find(({ name }) => name === 'b');
  expect(onC?.metadata).toEqual({});
});

test('node metadata with exactly 1,024 bytes of UTF-8 is accepted', () => {
  const metadata = { note: 'ä'.repeat(510) };
  expect(parseConfig({ nodeName: 'a', metadata }).metadata).toEqual(metadata);
});

test.each([
  [{ notes: 'ä'.repeat(510) }, 'must have at most 1024 bytes of names and values, not 1025'],
  [{ port: 8080 }, 'must hold only strings: convert "port" with String()'],
  [{ '': 'x' }, 'must not have an empty name'],
  [{ cut: '😀'.slice(0, 1) }, 'must not have an unpaired surrogate in "cut"'],
  [['gateway'], 'must be an object of strings'],
  [new Map([['role', 'gateway']]), 'must be an object of strings'],
  ['role=gateway', 'must be an object of strings'],
])('invalid metadata is refused: %#', (metadata, rule) => {
  expect(() => parseConfig({ nodeName: 'a', metadata })).toThrow(`metadata ${rule}`);
});

test('the error for an invalid metadata entry ends with the remedy, and does not describe the whole metadata object', () => {
  expect(() => parseConfig({ nodeName: 'a', metadata: { port: 8080 } })).toThrow(
    /convert "port" with String\(\)$/,
  );
});

test('the option `metadata` is refused for a guest', () => {
  const config = { nodeName: 'a', seeds, metadata: { role: 'script' } };
  expect(() => parseConfig(config, { isGuest: true })).toThrow('leave it out for a guest');
});

function received(field: unknown) {
  const decoded = decodeControl(encode([1, [1, 0, 0, 0, new Uint8Array(8), [], [], field]]));
  const [hello] = decoded.ok ? decoded.messages : [];
  return hello?.type === 'hello' ? hello.metadata : 'refused';
}

test.each([[7], [['role']], [[['port', 80]]], [[['note', 'x'.repeat(1_021)]]]])(
  'a peer with invalid metadata joins without it: %#',
  (field) => expect(received(field)).toBeUndefined(),
);

test('a metadata key named __proto__ from a peer is decoded as an ordinary key', () => {
  expect(Object.entries(received([['__proto__', 'x']]) ?? {})).toEqual([['__proto__', 'x']]);
});

test('`metadataText` quotes values that are empty, or that could be mistaken for further key=value pairs', () => {
  expect(metadataText({ role: 'gateway', note: 'a b=c\n', empty: '' })).toBe(
    'role=gateway note="a b=c\\n" empty=""',
  );
});
