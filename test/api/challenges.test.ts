import { describe, expect, it } from 'vitest';
import { A, B, C, PACE, type VirtualNode, virtualWorld, type World } from './virtual-nodes.ts';

const A_ID = 'a@10.0.0.1:4369';
const B_ID = 'b@10.0.0.2:4369';
const clusterSecret = 'a-secret-of-16-bytes';
const heartbeatMissThreshold = 10;

function watch(node: VirtualNode): string[] {
  const seen: string[] = [];
  node.cluster.events$.subscribe((event) => {
    if (event.type === 'session.closed') seen.push(`session.closed ${event.cause}`);
    if (event.type === 'name.conflict') seen.push(event.type);
  });
  return seen;
}

/** A node on another machine with the secret, but with the id of `b`. */
function impostor(world: World): void {
  const starting = world.node(C).cluster.start({
    ...PACE,
    nodeName: 'b',
    host: C,
    advertiseHost: B,
    port: 4369,
    seeds: [A_ID],
    clusterSecret,
    joinTimeoutMs: 3_000,
  });
  starting.catch(() => {});
}

async function pair(world: World, limits = {}) {
  const [a, b] = [world.node(A), world.node(B)];
  await world.start(a, { host: A, clusterSecret, heartbeatMissThreshold, limits });
  await world.start(b, { host: B, seeds: [A_ID], clusterSecret, heartbeatMissThreshold });
  await world.advance(50);
  return { a, b };
}

describe('the session with a peer whose node id is claimed by a second process', () => {
  it.each([5, 6, 7, 8, 9, 10])(
    "is kept if the peer's reply to the liveness check stayed unread while this node was frozen (from %d ms on)",
    async (pausedAtMs) => {
      const world = virtualWorld();
      const { a } = await pair(world);
      const seen = watch(a);
      impostor(world);
      await world.advance(pausedAtMs);
      a.clock.freeze();
      await world.advance(5_000);
      a.clock.thaw();
      await world.advance(500);
      expect(seen.filter((what) => what !== 'name.conflict')).toEqual([]);
      expect(a.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([B_ID]);
    },
  );

  it('is kept when this node dials the second process, and `connect` fails with `name_conflict`', async () => {
    const world = virtualWorld();
    const { a } = await pair(world);
    const seen = watch(a);
    const other = world.node(C);
    await world.start(other, { nodeName: 'b', host: C, advertiseHost: B, clusterSecret });
    const connecting = a.cluster.connect(`${C}:4369`).catch(({ reason }) => reason);
    await world.advance(500);
    expect(await connecting).toBe('name_conflict');
    expect(seen).toEqual([]);
    expect(a.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([B_ID]);
    expect(other.cluster.getConnectedNodeCount()).toBe(0);
  });

  it('is kept when `maxPendingCalls` prevents the liveness check of the peer', async () => {
    const world = virtualWorld();
    const { a, b } = await pair(world, { maxPendingCalls: 1 });
    const seen = watch(a);
    b.clock.freeze();
    const asking = a.cluster.ping(B_ID);
    impostor(world);
    await world.advance(2_000);
    expect(seen).toEqual(['name.conflict']);
    expect(a.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([B_ID]);
    b.clock.thaw();
    await world.advance(50);
    expect(await asking).toBe(true);
  });

  it('is not replaced if this node stops during the liveness check of the peer', async () => {
    const world = virtualWorld();
    const { a } = await pair(world);
    // A peer that does not receive the goodbye keeps the node in `stopping`.
    const deaf = world.node('10.0.0.4');
    await world.start(deaf, { host: '10.0.0.4', seeds: [A_ID], clusterSecret });
    deaf.clock.freeze();
    world.network.vanish(B);
    const returned = world.node(C);
    const refusals: string[] = [];
    returned.cluster.events$.subscribe((event) => {
      if (event.type === 'seed.unreachable') refusals.push(event.failure);
      if (event.type === 'session.opened') refusals.push(event.type);
    });
    const starting = returned.cluster.start({
      ...PACE,
      nodeName: 'b',
      host: C,
      advertiseHost: B,
      seeds: [A_ID],
      clusterSecret,
      joinTimeoutMs: 3_000,
    });
    await world.advance(500);
    a.cluster.stop();
    await world.advance(3_000);
    await starting;
    expect(refusals[0]).toBe('leaving');
  });
});

describe('a second process with the id of a running node', () => {
  async function refusedClone() {
    const world = virtualWorld();
    const { b } = await pair(world);
    const [clone, newcomer] = [world.node(C), world.node('10.0.0.4')];
    await world.start(clone, { nodeName: 'b', host: C, advertiseHost: B, clusterSecret });
    await world.start(newcomer, { nodeName: 'd', host: '10.0.0.4', clusterSecret });
    const dial = async ({ cluster }: VirtualNode, host: string) => {
      const outcome = cluster.connect(`${host}:4369`).then(
        () => 'connected',
        ({ reason }) => reason,
      );
      await world.advance(15_000);
      return outcome;
    };
    expect(await dial(clone, A)).toBe('name_conflict');
    return { world, b, clone, newcomer, dial };
  }

  it('accepts no newcomer after it was refused', async () => {
    const { newcomer, dial } = await refusedClone();
    expect(await dial(newcomer, C)).toBe('busy');
  });

  it('still accepts newcomers if it had a peer when it was refused', async () => {
    const { world, clone, newcomer, dial } = await refusedClone();
    const friend = world.node('10.0.0.5');
    await world.start(friend, { nodeName: 'e', host: '10.0.0.5', clusterSecret });
    expect([await dial(clone, '10.0.0.5'), await dial(clone, A)]).toEqual([
      'connected',
      'name_conflict',
    ]);
    expect(await dial(newcomer, C)).toBe('connected');
  });

  it('does not make the first process refuse newcomers if the two meet', async () => {
    const world = virtualWorld();
    const [first, clone, newcomer] = [world.node(B), world.node(C), world.node(A)];
    await world.start(first, { nodeName: 'b', host: B, clusterSecret });
    await world.start(clone, { nodeName: 'b', host: C, advertiseHost: B, clusterSecret });
    await world.start(newcomer, { host: A, clusterSecret });
    const refused = first.cluster.connect(`${C}:4369`).catch(({ reason }) => reason);
    await world.advance(1_000);
    const joined = newcomer.cluster.connect(`${B}:4369`).then(
      () => 'connected',
      ({ reason }) => reason,
    );
    await world.advance(15_000);
    expect([await refused, await joined]).toEqual(['name_conflict', 'connected']);
  });

  it('accepts peers again once it is no longer refused', async () => {
    const { world, newcomer, dial } = await refusedClone();
    await world.advance(60_000);
    expect(await dial(newcomer, C)).toBe('connected');
  });

  it('accepts peers as soon as it has taken the place of the first process', async () => {
    const { world, b, clone, newcomer, dial } = await refusedClone();
    void b.cluster.stop();
    await world.advance(1_000);
    expect([await dial(clone, A), await dial(newcomer, C)]).toEqual(['connected', 'connected']);
  });
});
