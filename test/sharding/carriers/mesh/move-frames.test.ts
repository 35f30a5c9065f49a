/**
 * Invalid messages of the protocol that moves shards between nodes, and the limits on requests that
 * are buffered during a move.
 */
import { pack } from 'msgpackr';
import { expect, test } from 'vitest';
import { ActorsOwner } from '../../../../src/actors/actor-owners.ts';
import { KIND } from '../../../../src/sharding/carriers/mesh/frames.ts';
import { HeldFrames } from '../../../../src/sharding/carriers/mesh/held-frames.ts';
import { TestClock } from '../../../../src/testing/index.ts';
import { forAll, moving, rooms } from '../../rooms.ts';

test('invalid shard hand-over messages change no key’s state, and a state in an unknown format is reported as lost', async () => {
  const { sim, join, askAll, warnings } = await rooms(moving());
  await join('a');
  await askAll('add', 1);
  const node = ActorsOwner.internals(sim.node('gate').cluster.actors)?.actors.node;
  const association = node?.association(sim.node('a').id);
  const [endpoint] = (association && node?.endpoints.of(association)) ?? [];
  const move = (message: unknown) => [KIND.move, 1, pack(message), 0];
  const state = {
    type: 'state',
    shard: 0,
    key: 'new',
    bytes: pack('no state'),
    ageMs: 0,
    serial: 1,
  };
  const frames = [
    ...[KIND.returnable, KIND.returned, KIND.flush, KIND.flushed, KIND.move].flatMap((kind) => [
      [kind],
      [kind, 1],
      [kind, -1.5, {}, 'x'],
    ]),
    [KIND.move, 1, Uint8Array.of(0xc1), 0],
    ...[
      null,
      { type: 'claim', shard: 1e9, claim: 1 },
      { type: 'released', shard: 0, claim: 1, keys: 7 },
    ].map(move),
    ...[{ key: '' }, { bytes: 'text' }, { ageMs: -1 }, {}].map((change) =>
      move({ ...state, ...change }),
    ),
  ];
  for (const frame of frames) association?.send(endpoint?.number ?? 0, frame);
  expect(await askAll('get')).toEqual(forAll([1]));
  expect(warnings).toEqual([
    'CHARTMESH_STATE_LOST: the state of "new" is lost: its state has arrived in an unknown format',
  ]);
});

test.for([
  [0, 20_000],
  [4_194_304, 16],
] as const)(
  'with requests of %i bytes, at most %i are buffered while a shard moves',
  ([bytes, count]) => {
    const held = new HeldFrames(new TestClock());
    const frame = {
      exchange: 1,
      shard: 1,
      type: 'x',
      data: new Uint8Array(bytes),
      headers: {},
      ttlMs: 0,
      timeoutMs: 0,
    };
    const added = Array.from({ length: count + 1 }, () => held.add(frame, null));
    expect(added.indexOf(null)).toBe(count);
    expect(held.take(1)).toHaveLength(count);
    expect(held.add(frame, null)).not.toBeNull();
  },
);
