import { expect, it } from 'vitest';
import { A, B, PACE, virtualWorld } from './virtual-nodes.ts';

it('a handshake over a high-latency link succeeds beyond `handshakeTimeoutMs`, once the peer has authenticated', async () => {
  // From SYN to the last message a handshake takes seven hops here, and the limit is three seconds.
  const world = virtualWorld(1, { min: 700, max: 700 });
  const limits = { helloTimeoutMs: 2_000, handshakeTimeoutMs: 3_000 };
  const [a, b] = [world.node(A), world.node(B)];
  const pace = { heartbeatIntervalMs: 2_000, limits };
  await world.start(a, { host: A, ...pace });
  const told: string[] = [];
  b.cluster.onNodeUp(({ id }) => told.push(`up ${id}`));
  b.cluster.onNodeDown((id, reason) => told.push(`down ${id} ${reason}`));
  await world.start(b, { host: B, seeds: ['a@10.0.0.1:4369'], ...pace });
  await world.advance(8_000);
  expect(told).toEqual(['up a@10.0.0.1:4369']);
  expect(a.cluster.getConnectedNodeCount()).toBe(1);
});

it('a handshake succeeds although the greeting stayed unread beyond the timeout, while both nodes were frozen', async () => {
  // Both processes are paused for longer than a handshake may take.
  const world = virtualWorld(1, { min: 100, max: 100 });
  const [a, b] = [world.node(A), world.node(B)];
  await world.start(a, { host: A });
  const reasons: string[] = [];
  for (const { cluster } of [a, b]) {
    cluster.events$.subscribe((event) => {
      if (event.type === 'peer.refused') reasons.push(event.reason);
    });
  }
  const started = b.cluster.start({ nodeName: 'b', host: B, seeds: ['a@10.0.0.1:4369'], ...PACE });
  // B has dialled, and its greeting is on the way.
  await world.advance(250);
  for (const { clock } of [a, b]) clock.freeze();
  await world.advance(3_500);
  for (const { clock } of [a, b]) clock.thaw();
  await world.advance(1_000);
  await started;
  expect(reasons).toEqual([]);
  expect(a.cluster.getConnectedNodeCount()).toBe(1);
});

it('`connect` fails with the retryable reason `busy` when the other node stops in the middle of the handshake', async () => {
  const world = virtualWorld(1, { min: 100, max: 100 });
  const [a, b] = [world.node(A), world.node(B)];
  await world.start(a, { host: A });
  await world.start(b, { host: B });
  const failed = b.cluster.connect('a@10.0.0.1:4369').then(null, (error: unknown) => error);
  // A has answered the greeting, and the proof is on the way.
  await world.advance(450);
  void a.cluster.stop();
  await world.advance(1_000);
  expect(await failed).toMatchObject({ reason: 'busy', retryable: true });
});
