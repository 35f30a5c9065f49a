import { expect, it } from 'vitest';
import type { Link } from '../../src/ports.ts';
import { FRAME, frame } from '../../src/wire/framing/frame.ts';
import { A, B, C, virtualWorld, type World } from './virtual-nodes.ts';

const B_ID = 'b@10.0.0.2:4369';
const clusterSecret = 'a-secret-of-16-bytes';
const reconnectMaxDelayMs = 2_000;

/** The code of the plain-text hint "you have dialled yourself". */
const SELF = 7;

interface Guest {
  stop(): void;
  hits(): number;
}

/**
 * A proxy at the address of B. It forwards all bytes to the node `to`, and passes back the first
 * `answers` chunks of the reply.
 */
function passingOn(world: World, to: string, answers = Infinity): Guest {
  let hits = 0;
  const host = world.network.host(B, world.clock.node());
  const open = (outer: Link) => {
    hits += 1;
    const early: Uint8Array[] = [];
    let inner: Link | null = null;
    let left = answers;
    const answered = (chunk: Uint8Array) => {
      left -= 1;
      if (left >= 0) outer.write(chunk);
    };
    host.dial({ host: to, port: 4369 }, (dialled) => {
      if (!dialled.ok) return outer.destroy();
      inner = dialled.link;
      for (const chunk of early) inner.write(chunk);
      inner.open({ data: answered, drain: () => {}, closed: () => outer.end() });
    });
    const data = (chunk: Uint8Array) => {
      if (inner) inner.write(chunk);
      else early.push(Uint8Array.from(chunk));
    };
    outer.open({ data, drain: () => {}, closed: () => inner?.destroy() });
  };
  const listener = host.listen(
    { host: B, port: 4369 },
    { listening: () => {}, failed: () => {}, link: open },
  );
  return { stop: () => listener.close(() => {}), hits: () => hits };
}

/**
 * Listens at the address of B, without the secret. Rejects every greeting with the claim that the
 * dialer has reached itself.
 */
function liar(world: World): Guest {
  let hits = 0;
  const open = (link: Link) => {
    hits += 1;
    const data = () => {
      link.write(frame(FRAME.reject, Uint8Array.of(SELF)));
      link.end();
    };
    link.open({ data, drain: () => {}, closed: () => {} });
  };
  const listener = world.network
    .host(B, world.clock.node())
    .listen({ host: B, port: 4369 }, { listening: () => {}, failed: () => {}, link: open });
  return { stop: () => listener.close(() => {}), hits: () => hits };
}

const GUESTS = [
  ['says so', liar],
  ['passes its greeting back to it', (world: World) => passingOn(world, A)],
] as const;

it.each(GUESTS)(
  'a node does not mistake a seed for itself, and keeps dialling it, when an impostor at that address %s',
  async (_, guest) => {
    const world = virtualWorld();
    const stranger = guest(world);
    const a = world.node(A);
    await world.start(a, { host: A, seeds: [B_ID], clusterSecret, reconnectMaxDelayMs });
    await world.advance(1_000);
    expect(stranger.hits()).toBeGreaterThan(0);
    stranger.stop();
    await world.advance(10);
    await world.start(world.node(B), { host: B, clusterSecret });
    await world.advance(5_000);
    expect(a.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([B_ID]);
  },
);

it.each(GUESTS)(
  'a node does not mistake a lost peer for itself, and keeps dialling it, when an impostor at that address %s',
  async (_, guest) => {
    const world = virtualWorld();
    const a = world.node(A);
    await world.start(a, { host: A, clusterSecret, reconnectMaxDelayMs });
    await world.start(world.node(B), { host: B, seeds: ['a@10.0.0.1:4369'], clusterSecret });
    await world.advance(50);
    expect(a.cluster.getConnectedNodeCount()).toBe(1);
    world.network.crash(B);
    const stranger = guest(world);
    await world.advance(8_000);
    expect(stranger.hits()).toBeGreaterThan(0);
    stranger.stop();
    await world.advance(10);
    await world.start(world.node(B), { host: B, clusterSecret });
    await world.advance(5_000);
    expect(a.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([B_ID]);
  },
);

it.each([
  ['it knows', 1],
  ['it gets to know meanwhile', 22],
])(
  'a node keeps dialling a seed although an impostor at that address has relayed the greeting of another node, which %s',
  async (_, hopMs) => {
    const world = virtualWorld();
    for (const [from, to, ms] of [
      [A, C, hopMs === 1 ? 1 : 20],
      [B, C, hopMs],
    ] as const) {
      const conditions = { latencyMs: { min: ms, max: ms } };
      world.network.setConditions(from, to, conditions);
      world.network.setConditions(to, from, conditions);
    }
    const [a, c] = [world.node(A), world.node(C)];
    await world.start(c, { host: C, clusterSecret });
    const stranger = passingOn(world, C, 1);
    const seeds = [`${C}:4369`, `${B}:4369`];
    await world.start(a, { host: A, seeds, clusterSecret, reconnectMaxDelayMs });
    await world.advance(6_000);
    expect(stranger.hits()).toBeGreaterThan(1);
    stranger.stop();
    await world.advance(10);
    await world.start(world.node(B), { host: B, clusterSecret });
    await world.advance(5_000);
    expect(a.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([B_ID, 'c@10.0.0.3:4369']);
  },
);

it('a node that dials two processes with the same id concurrently keeps its session with the first', async () => {
  const world = virtualWorld();
  await world.start(world.node(B), { host: B, clusterSecret });
  await world.start(world.node(C), { host: C, nodeName: 'b', advertiseHost: B, clusterSecret });
  const a = world.node(A);
  const told: string[] = [];
  a.cluster.events$.subscribe((event) => {
    if (event.type.startsWith('session.') || event.type === 'node.down') told.push(event.type);
  });
  await world.start(a, { host: A, seeds: [`${B}:4369`, `${C}:4369`], clusterSecret });
  await world.advance(8_000);
  expect(told).toEqual(['session.opened']);
});
