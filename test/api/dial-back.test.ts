import { expect, it } from 'vitest';
import type { ClusterEvent } from '../../src/index.ts';
import { A, B, C, type VirtualNode, virtualWorld } from './virtual-nodes.ts';

const DEAD = '10.1.0.1';

function unreachables({ cluster }: VirtualNode): ClusterEvent[] {
  const told: ClusterEvent[] = [];
  cluster.events$.subscribe((event) => {
    if (event.type === 'address.unreachable') told.push(event);
  });
  return told;
}

it('if dialling the advertised address of a joining node times out, both nodes emit `address.unreachable` once, within five seconds', async () => {
  const world = virtualWorld();
  world.network.host(DEAD);
  world.network.vanish(DEAD);
  const [a, b] = [world.node(A), world.node(B)];
  const [ofA, ofB] = [unreachables(a), unreachables(b)];
  await world.start(b, { host: B });
  await world.start(a, { host: A, advertiseHost: DEAD, seeds: ['10.0.0.2:4369'] });
  await world.advance(5_000);
  const told = {
    type: 'address.unreachable',
    nodeId: 'a@10.1.0.1:4369',
    advertised: '10.1.0.1:4369',
    observed: expect.stringMatching(/^10\.0\.0\.1:/),
    failure: 'timeout',
  };
  expect([ofA, ofB]).toEqual([[told], [told]]);
  await world.advance(20_000);
  expect([ofA, ofB]).toEqual([[told], [told]]);
});

it('`address.unreachable` is also emitted for a joining node that restarted before its advertised address was checked', async () => {
  const world = virtualWorld();
  world.network.host(DEAD);
  world.network.vanish(DEAD);
  const config = { host: A, advertiseHost: DEAD, seeds: ['10.0.0.2:4369'] };
  const b = world.node(B);
  const ofB = unreachables(b);
  await world.start(b, { host: B });
  await world.start(world.node(A), config);
  await world.advance(100);
  world.network.crash(A);
  await world.start(world.node(A), config);
  await world.advance(5_000);
  expect(ofB).toMatchObject([{ nodeId: 'a@10.1.0.1:4369' }]);
});

it('an advertised host name is not reported as unreachable if one of its two addresses answers', async () => {
  const world = virtualWorld();
  world.network.host(DEAD);
  world.network.vanish(DEAD);
  const resolver = world.network.resolver({ 'a.example': [DEAD, A] });
  const [a, b] = [world.node(A), world.node(B, { resolver })];
  const told = [unreachables(a), unreachables(b)];
  await world.start(b, { host: B });
  await world.start(a, { host: A, advertiseHost: 'a.example', seeds: ['10.0.0.2:4369'] });
  await world.advance(20_000);
  expect(told).toEqual([[], []]);
});

it('`address.unreachable` is delayed after a slow handshake, because a timeout on a busy host proves nothing about an address', async () => {
  const world = virtualWorld();
  world.network.host(DEAD);
  world.network.vanish(DEAD);
  const [a, b, c] = [world.node(A), world.node(B), world.node(C)];
  const ofB = unreachables(b);
  await world.start(b, { host: B });
  await world.start(c, { host: C });
  c.clock.freeze();
  const connected = b.cluster.connect('c@10.0.0.3:4369');
  await world.advance(800);
  c.clock.thaw();
  await world.advance(50);
  await connected;
  await world.start(a, { host: A, advertiseHost: DEAD, seeds: ['10.0.0.2:4369'] });
  await world.advance(9_000);
  expect(ofB).toEqual([]);
  await world.advance(6_500);
  expect(ofB).toMatchObject([{ nodeId: 'a@10.1.0.1:4369' }]);
});

it('no `address.unreachable` is emitted when the check fails because the peer is frozen', async () => {
  const world = virtualWorld();
  const config = { heartbeatIntervalMs: 20_000 };
  const [a, b] = [world.node(A), world.node(B)];
  const told = [unreachables(a), unreachables(b)];
  await world.start(b, { host: B, ...config });
  await world.start(a, { host: A, seeds: ['10.0.0.2:4369'], ...config });
  await world.advance(300);
  a.clock.freeze();
  await world.advance(8_000);
  a.clock.thaw();
  await world.advance(10_000);
  expect(told).toEqual([[], []]);
});

it('no `address.unreachable` is emitted while both processes are starved of CPU time', async () => {
  const world = virtualWorld();
  const config = { heartbeatIntervalMs: 20_000 };
  const [a, b] = [world.node(A), world.node(B)];
  const told = [unreachables(a), unreachables(b)];
  await world.start(b, { host: B, ...config });
  await world.start(a, { host: A, seeds: ['10.0.0.2:4369'], ...config });
  // A handshake takes six ticks, and there is less than one tick per second.
  for (let turn = 0; turn < 30; turn += 1) {
    for (const { clock } of [a, b]) clock.freeze();
    await world.advance(1_200);
    for (const { clock } of [a, b]) clock.thaw();
    await world.advance(1);
  }
  expect(told).toEqual([[], []]);
});
