import { expect, it } from 'vitest';
import type { Link, Network } from '../../src/ports.ts';
import { A, B, C, PACE, type VirtualNode, virtualWorld } from './virtual-nodes.ts';

const A_ID = 'a@10.0.0.1:4369';
const B_ID = 'b@10.0.0.2:4369';
const OLD = 'old-secret-of-16-bytes';
const NEW = 'new-secret-of-16-bytes';
const NEWEST = 'newest-secret-of-16-bytes';

/** The events of a node's sessions and peers from now on, such as `session.closed replaced`. */
function watch(node: VirtualNode): string[] {
  const seen: string[] = [];
  node.cluster.events$.subscribe((event) => {
    if (event.type === 'session.closed') seen.push(`session.closed ${event.cause}`);
    if (event.type === 'session.opened' || event.type === 'node.down') seen.push(event.type);
    if (event.type === 'name.conflict') seen.push(event.type);
  });
  return seen;
}

function warningsOf(node: VirtualNode): string[] {
  const codes: string[] = [];
  node.cluster.events$.subscribe((event) => event.type === 'warning' && codes.push(event.code));
  return codes;
}

const RENEWED = ['session.closed replaced', 'session.opened'];

async function pairOnOldSecret(world = virtualWorld(), graceMs = 1_000, strikes = () => false) {
  const a = world.node(A, { faults: { strikes: (point) => point === 'dial' && strikes() } });
  const b = world.node(B);
  const shared = { clusterSecret: [OLD], limits: { secretGraceMs: graceMs } };
  await world.start(a, { host: A, ...shared });
  await world.start(b, { host: B, seeds: [A_ID], ...shared });
  await world.advance(500);
  return { world, a, b };
}

it.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'replacing a link after a secret rotation causes no `nodeDown`, although latencies vary widely (seed %d)',
  async (seed) => {
    const { world, a, b } = await pairOnOldSecret(virtualWorld(seed, { min: 5, max: 60 }));
    const [ofA, ofB] = [watch(a), watch(b)];
    for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
    await world.advance(900);
    expect([ofA, ofB]).toEqual([RENEWED, RENEWED]);
  },
);

it('a failed link replacement after a secret rotation is retried before the old secret expires', async () => {
  let isBroken = true;
  const { world, a, b } = await pairOnOldSecret(virtualWorld(), 10_000, () => isBroken);
  const ofA = watch(a);
  for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
  await world.advance(2_000);
  // From here on the grace period of a session on the old secret is running.
  for (const { cluster } of [a, b]) cluster.setSecrets([NEW]);
  await world.advance(5_100);
  expect(ofA).toEqual([]);
  isBroken = false;
  await world.advance(8_000);
  expect(ofA).toEqual(RENEWED);
});

it('if only the node with the larger id can dial, it moves the link to the new secret', async () => {
  const { world, a, b } = await pairOnOldSecret(virtualWorld(), 10_000, () => true);
  const [ofA, ofB] = [watch(a), watch(b)];
  const warnings = warningsOf(a);
  for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
  await world.advance(9_000);
  for (const { cluster } of [a, b]) cluster.setSecrets([NEW]);
  await world.advance(20_000);
  expect([ofA, ofB, warnings]).toEqual([RENEWED, RENEWED, []]);
});

it('two nodes that prefer different secrets do not keep replacing their link', async () => {
  const { world, a, b } = await pairOnOldSecret();
  const ofA = watch(a);
  a.cluster.setSecrets([OLD, NEW]);
  b.cluster.setSecrets([NEW, OLD]);
  await world.advance(20_000);
  expect(ofA).toEqual([...RENEWED, ...RENEWED]);
});

it('a link that cannot be moved to the new secret causes one warning', async () => {
  const { world, a } = await pairOnOldSecret(virtualWorld(), 10_000, () => true);
  const warnings = warningsOf(a);
  a.cluster.setSecrets([NEW, OLD]);
  await world.advance(8_000);
  expect(warnings).toEqual([]);
  await world.advance(30_000);
  expect(warnings).toEqual(['CHARTMESH_OLD_SECRET']);
});

it.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12])(
  'if both nodes replace their link at the same time, it is replaced once (seed %d)',
  async (seed) => {
    // With so short a grace period, neither side waits for the other.
    const { world, a, b } = await pairOnOldSecret(virtualWorld(seed, { min: 20, max: 60 }), 2);
    await world.advance(1_500);
    const [ofA, ofB] = [watch(a), watch(b)];
    for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
    await world.advance(2_000);
    expect([ofA, ofB]).toEqual([RENEWED, RENEWED]);
  },
);

it('if the peer never gets the new secret, the session ends with `secret_retired` after `secretGraceMs`', async () => {
  const { world, a, b } = await pairOnOldSecret(virtualWorld(), 10_000);
  const ofA = watch(a);
  // The peer never learns the new secret.
  a.cluster.setSecrets([NEW]);
  await world.advance(8_900);
  expect(ofA).toEqual([]);
  expect(b.cluster.getConnectedNodeCount()).toBe(1);
  await world.advance(1_200);
  expect(ofA).toEqual(['session.closed secret_retired', 'node.down']);
  expect(b.cluster.getConnectedNodeCount()).toBe(0);
});

it('calling `setSecrets` again does not extend the grace period of a session that uses a removed secret', async () => {
  const { world, a } = await pairOnOldSecret(virtualWorld(), 10_000);
  const ofA = watch(a);
  for (let times = 0; times < 3; times += 1) {
    a.cluster.setSecrets([NEW]);
    await world.advance(3_400);
  }
  expect(ofA).toEqual(['session.closed secret_retired', 'node.down']);
});

it.each([10, 30, 50, 70, 90, 110, 130, 150, 170])(
  'a link replacement does not reconnect a peer that called `disconnect` %d ms after the secret rotation',
  async (atMs) => {
    const { world, a, b } = await pairOnOldSecret(virtualWorld(1, { min: 20, max: 20 }), 2);
    await world.advance(1_500);
    for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
    await world.advance(atMs);
    void b.cluster.disconnect(A_ID);
    await world.advance(3_000);
    expect([a, b].map(({ cluster }) => cluster.getConnectedNodeCount())).toEqual([0, 0]);
  },
);

it.each(['session.closed', 'session.opened'] as const)(
  'no link is left open if a subscriber of `%s` calls `disconnect` during a link replacement',
  async (type) => {
    const { world, a, b } = await pairOnOldSecret();
    for (const { cluster } of [a, b]) {
      cluster.events$.subscribe((event) => {
        if (event.type !== 'session.closed' && event.type !== 'session.opened') return;
        if (event.type === type) void cluster.disconnect(event.nodeId);
      });
      cluster.setSecrets([NEW, OLD]);
    }
    await world.advance(5_000);
    expect([a, b].map(({ cluster }) => cluster.getConnectedNodeCount())).toEqual([0, 0]);
    expect([A, B].map((host) => world.network.linkCount(host))).toEqual([0, 0]);
  },
);

// Hops of 20 ms: the answer to the challenge is under way for 40 ms. The renewal begins up to 100
// ms after the change of secrets, and in some of these cases ends within the 40 ms.
it.each([0, 20, 40, 60, 80])(
  'a link replacement during the liveness check for a name conflict is not mistaken for the death of the peer (offset %d ms)',
  async (atMs) => {
    const { world, a, b } = await pairOnOldSecret(virtualWorld(1, { min: 20, max: 20 }), 2);
    await world.advance(1_500 + atMs);
    const seen = watch(a);
    for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
    const impostor = world.node(C).cluster.start({
      ...PACE,
      nodeName: 'b',
      host: C,
      advertiseHost: B,
      port: 4369,
      seeds: [A_ID],
      clusterSecret: [OLD],
      joinTimeoutMs: 1_000,
    });
    impostor.catch(() => {});
    await world.advance(400);
    expect(seen.filter((what) => what !== 'name.conflict')).toEqual(RENEWED);
    expect(a.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([B_ID]);
  },
);

it('`getSecretUse` counts the sessions per secret, before and after they move to a new secret', async () => {
  const { world, a, b } = await pairOnOldSecret();
  const uses = () => [a, b].map(({ cluster }) => cluster.getSecretUse());
  expect(uses()).toEqual([[{ index: 0, sessions: 1 }], [{ index: 0, sessions: 1 }]]);
  for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
  const unmoved = [
    { index: 0, sessions: 0 },
    { index: 1, sessions: 1 },
  ];
  expect(uses()).toEqual([unmoved, unmoved]);
  await world.advance(900);
  const moved = [
    { index: 0, sessions: 1 },
    { index: 1, sessions: 0 },
  ];
  expect(uses()).toEqual([moved, moved]);
});

it.each([2, 3, 4, 5])(
  'a session moves to the new secret even if its handshake began %d ms before `setSecrets`',
  async (aheadMs) => {
    const world = virtualWorld();
    const [a, b] = [world.node(A), world.node(B)];
    const shared = { clusterSecret: [OLD], limits: { secretGraceMs: 2_000 } };
    await world.start(a, { host: A, ...shared });
    await world.start(b, { host: B, ...shared });
    const ofA = watch(a);
    const connected = a.cluster.connect('10.0.0.2:4369');
    await world.advance(aheadMs);
    for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
    await world.advance(50);
    await connected;
    await world.advance(5_000);
    for (const { cluster } of [a, b]) {
      expect(cluster.getSecretUse()).toEqual([
        { index: 0, sessions: 1 },
        { index: 1, sessions: 0 },
      ]);
    }
    expect(ofA).toEqual(['session.opened', ...RENEWED]);
  },
);

/** Packets of the second lasting link are held back until `release` is called. */
function losing(network: Network): { readonly network: Network; release(): void } {
  const waiting: (() => void)[] = [];
  let kept = 0;
  let isLost = true;
  const tap = (link: Link) => {
    let isSecond = false;
    return new Proxy(link, {
      get: (_, key: keyof Link) => {
        if (key === 'keep') {
          kept += 1;
          isSecond = kept === 2;
        }
        const value = link[key];
        if (typeof value !== 'function') return value;
        if (!isSecond || !isLost) return value.bind(link);
        if (key === 'end') return () => void waiting.push(() => link.end());
        if (key !== 'write') return value.bind(link);
        return (bytes: Uint8Array) => waiting.push(() => link.write(bytes)) > 0;
      },
    });
  };
  return {
    network: {
      listen: (at, handlers) => network.listen(at, handlers),
      dial: (to, done) =>
        network.dial(to, (dialled) =>
          done(dialled.ok ? { ok: true, link: tap(dialled.link) } : dialled),
        ),
    },
    release: () => {
      isLost = false;
      for (const write of waiting.splice(0)) write();
    },
  };
}

it('a second link replacement waits for the first one, whose initial packets are delayed', async () => {
  const world = virtualWorld();
  const lossy = losing(world.network.host(A, world.clock.node()));
  const [a, b] = [world.node(A, { network: lossy.network }), world.node(B)];
  const shared = { clusterSecret: [OLD], limits: { secretGraceMs: 2_000 } };
  await world.start(b, { host: B, ...shared });
  await world.start(a, { host: A, seeds: [B_ID], ...shared });
  await world.advance(500);
  const [ofA, ofB] = [watch(a), watch(b)];
  for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
  await world.advance(1_000);
  expect([ofA, ofB]).toEqual([RENEWED, []]);
  for (const { cluster } of [a, b]) cluster.setSecrets([NEWEST, NEW, OLD]);
  await world.advance(1_000);
  lossy.release();
  await world.advance(4_000);
  const twice = [...RENEWED, ...RENEWED];
  expect([ofA, ofB]).toEqual([twice, twice]);
});

it('a delayed link replacement that arrives after a `disconnect` and a `connect` does not end the new session', async () => {
  const world = virtualWorld();
  const lossy = losing(world.network.host(A, world.clock.node()));
  const [a, b] = [world.node(A, { network: lossy.network }), world.node(B)];
  const shared = { clusterSecret: [OLD], limits: { secretGraceMs: 2_000 } };
  await world.start(b, { host: B, ...shared });
  await world.start(a, { host: A, seeds: [B_ID], ...shared });
  await world.advance(500);
  for (const { cluster } of [a, b]) cluster.setSecrets([NEW, OLD]);
  await world.advance(1_000);
  void a.cluster.disconnect(B_ID);
  const connected = a.cluster.connect(B_ID);
  await world.advance(500);
  await connected;
  const [ofA, ofB] = [watch(a), watch(b)];
  lossy.release();
  await world.advance(1_000);
  expect([ofA, ofB]).toEqual([[], []]);
});

it.each([
  ['accepts', 170],
  ['accepts', 220],
  ['dials', 120],
  ['dials', 220],
  ['dials', 270],
])(
  'a node that %s a connection refuses it if its secret is removed %d ms into the handshake',
  async (side, afterMs) => {
    const world = virtualWorld(1, { min: 50, max: 50 });
    const [a, b] = [world.node(A), world.node(B)];
    const config = { clusterSecret: OLD, reconnectBaseDelayMs: 10_000 };
    await world.start(a, { host: A, ...config });
    await world.start(b, { host: B, ...config });
    const connected = b.cluster.connect(A_ID).catch(({ reason }) => reason);
    await world.advance(afterMs);
    (side === 'accepts' ? a : b).cluster.setSecrets(NEW);
    await world.advance(1_000);
    expect(await connected).toBe('busy');
    expect([a, b].map(({ cluster }) => cluster.getConnectedNodeCount())).toEqual([0, 0]);
  },
);
