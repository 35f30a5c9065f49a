import { describe, expect, it } from 'vitest';
import { KIND, LeaseHolders } from './lease-holders.ts';
import { nodeOf, SEEDS, started } from './ownership.fixtures.ts';

/** How many shards some node serves at this moment. */
function servedIn({ shards, nodes }: LeaseHolders): number {
  const isServed = (shard: number) =>
    [...nodes.values()].some(({ ownership }) => ownership.isMine(KIND, shard));
  return Array.from({ length: shards }, (_, shard) => shard).filter(isServed).length;
}

describe('a cluster in a steady state', () => {
  it('assigns each shard to exactly one node, and spreads them evenly', async () => {
    const world = await started('abc', { shards: 25 });
    expect(world.shares()).toEqual([9, 8, 8]);
  });

  it('sends one lease renewal per node and second, and reads the shards once per node in 30 s', async () => {
    const world = await started('abc', { shards: 256 });
    const before = world.statements.length;
    await world.run(30_000);
    const names = world.statements.slice(before).map(({ name }) => name);
    expect(names.filter((name) => name === 'renew').length).toBeLessThanOrEqual(93);
    expect(names.filter((name) => name !== 'renew')).toEqual(['shards', 'shards', 'shards']);
  });
});

describe('failover: the shards of', () => {
  it.each(SEEDS)('a killed process are served again within 500 ms (seed %i)', async (seed) => {
    const world = await started(seed % 2 ? 'ab' : 'abcd', { seed });
    world.kill(nodeOf(world, 'b'));
    expect(world.isSettled()).toBe(false);
    expect(await world.run(500, () => world.isSettled())).toBe(true);
    expect(await world.run(500, () => world.isEven())).toBe(true);
  });

  it.each(SEEDS)('a frozen host are served again within 6 s (seed %i)', async (seed) => {
    const world = await started(seed % 2 ? 'ab' : 'abcd', { seed });
    const silent = nodeOf(world, 'b');
    world.freeze(silent);
    expect(await world.run(6_000, () => world.isSettled())).toBe(true);
    world.thaw(silent);
    expect(await world.run(2_000, () => world.isEven())).toBe(true);
  });

  it('two processes killed at once are served again within a second', async () => {
    const world = await started('abcd');
    for (const name of 'bc') world.kill(nodeOf(world, name));
    expect(await world.run(1_000, () => world.isSettled())).toBe(true);
  });

  it('the only node are served by its next process', async () => {
    const world = await started('a');
    world.kill(nodeOf(world, 'a'));
    await world.add('a');
    expect(await world.run(500, () => world.isEven())).toBe(true);
  });
});

describe('when nodes join and leave', () => {
  it("only the new node's share of the shards moves", async () => {
    const world = await started('abc');
    const before = world.running.map((node) => new Set(node.mine()));
    await world.add('d');
    expect(await world.run(1_000, () => world.isEven())).toBe(true);
    expect(world.shares()).toEqual([6, 6, 6, 6]);
    const come = world.running.flatMap((node, index) =>
      node.mine().filter((shard) => !before[index]?.has(shard)),
    );
    expect(come).toHaveLength(6);
  });

  // Each node decides from its own view, and the others give shards away at the same time.
  it.each([3, 12, 25])(
    'the shards end up evenly spread, even if the nodes finish their hand-overs at different times (seed %i)',
    async (seed) => {
      const world = new LeaseHolders({ seed, shards: 32 });
      const add = async (name: string) => {
        const fate = () => ({ delayMs: 100 * world.random.float() ** 5, replyMs: 1 });
        const { keys } = await world.add(name, { fate });
        keys.isQuiet = () => world.random.float() < 0.5;
      };
      for (const name of 'abcd') await add(name);
      await world.run(3_000);
      await add('e');
      expect(await world.run(5_000, () => world.isEven())).toBe(true);
    },
  );

  it('a new node first gets one shard from each node, and the rest of its share after a warm-up', async () => {
    const world = await started('abc');
    const d = await world.add('d');
    await world.run(100);
    expect(d.mine()).toHaveLength(3);
    await world.run(300);
    expect(d.mine()).toHaveLength(3);
    await world.run(300);
    expect(d.mine()).toHaveLength(6);
  });

  it('most shards are served at any time while a new node gets its share', async () => {
    const world = await started('a');
    await world.add('b');
    let fewest = 24;
    const isEven = () => {
      fewest = Math.min(fewest, world.running.flatMap((node) => node.mine()).length);
      return world.isEven();
    };
    expect(await world.run(1_000, isEven)).toBe(true);
    expect(fewest).toBe(20);
  });

  it('most shards are served at any time while a node leaves', async () => {
    const world = await started('abc');
    const b = nodeOf(world, 'b');
    void world.leave(b);
    let fewest = 24;
    const isOver = () => {
      fewest = Math.min(fewest, servedIn(world));
      return b.hasLeft;
    };
    expect(await world.run(500, isOver)).toBe(true);
    expect(fewest).toBe(20);
  });

  it('a node that has left gracefully causes no extra lease renewals', async () => {
    const world = await started('abc');
    const b = nodeOf(world, 'b');
    void world.leave(b);
    await world.run(500, () => b.hasLeft);
    const before = world.statements.length;
    await world.run(5_000);
    const renewals = world.statements.slice(before).filter(({ name }) => name === 'renew');
    expect(renewals.length).toBeLessThanOrEqual(14);
  });

  it('a node hands over all its shards in time, even if the store is slow', async () => {
    const world = await started('ab', { shards: 256 });
    const a = nodeOf(world, 'a');
    a.fate = () => ({ delayMs: 100, replyMs: 100 });
    void world.leave(a, 4_000);
    expect(await world.run(1_500, () => a.hasLeft)).toBe(true);
    // Nothing was left for others to claim.
    const claims = world.statements.filter(({ name, node }) => name === 'claim' && node === 'b');
    expect(claims.filter(({ atMs }) => atMs > world.clock.now() - 3_000)).toEqual([]);
    expect(await world.run(100, () => nodeOf(world, 'b').mine().length === 256)).toBe(true);
  });

  it('a hand-over waits for running promises, but only for a limited time', async () => {
    const world = await started('ab');
    const [a, b] = [nodeOf(world, 'a'), nodeOf(world, 'b')];
    a.keys.promiseMs = 700;
    b.keys.promiseMs = 60_000;
    void world.leave(a, 4_000);
    await world.run(690);
    expect(a.mine()).toHaveLength(12);
    expect(a.ownership.isMine(KIND, a.mine()[0] ?? -1)).toBe(true);
    expect(await world.run(100, () => a.hasLeft)).toBe(true);
    expect(b.mine()).toHaveLength(24);

    await world.add('a');
    await world.run(4_000);
    expect(b.mine()).toHaveLength(24);
    expect(await world.run(1_500, () => world.isEven())).toBe(true);

    void world.leave(b, 4_000);
    await world.run(1_990);
    expect(b.hasLeft).toBe(false);
    expect(await world.run(100, () => b.hasLeft)).toBe(true);
  });

  it('a node leaves within its time limit although the store is unavailable', async () => {
    const world = await started('ab');
    const a = nodeOf(world, 'a');
    a.fate = () => ({ lost: 'request' });
    void world.leave(a, 2_000);
    expect(await world.run(2_001, () => a.hasLeft)).toBe(true);
    expect(await world.run(6_000, () => world.isEven())).toBe(true);
  });

  it('a node that leaves right after its start leaves immediately', async () => {
    const world = await started('a');
    const b = await world.add('b');
    void world.leave(b);
    expect(await world.run(10, () => b.hasLeft)).toBe(true);
    expect(await world.run(500, () => world.isEven())).toBe(true);
    expect(world.shares()).toEqual([24]);
  });
});

describe('with several kinds and versions', () => {
  it('a node takes the shards of a kind that it registers after its start', async () => {
    const world = await started('ab');
    const [a, b] = [nodeOf(world, 'a'), nodeOf(world, 'b')];
    const ownersOf = (kind: string) =>
      Array.from({ length: 24 }, (_, shard) => a.ownership.ownerOf(kind, shard).node);
    a.ownership.serve('late', 1);
    await world.run(1_500);
    expect(new Set(ownersOf('late'))).toEqual(new Set(['a']));
    b.ownership.serve('late', 1);
    await world.run(1_500);
    expect(ownersOf('late').filter((node) => node === 'b')).toHaveLength(12);
    expect(world.isEven()).toBe(true);
  });

  it('only the nodes with the newest version own shards', async () => {
    const world = await started('ab');
    const c = await world.add('c', { version: 2 });
    expect(await world.run(1_000, () => c.mine().length === 24)).toBe(true);
    const d = await world.add('d', { version: 2 });
    expect(await world.run(1_000, () => d.mine().length === 12)).toBe(true);
    expect(c.mine()).toHaveLength(12);
    // A deploy that is rolled back.
    for (const node of [c, d]) world.kill(node);
    expect(await world.run(1_000, () => world.isEven())).toBe(true);
  });
});

describe('when the store is unavailable', () => {
  it('all nodes keep their shards, report the outage, and recover by themselves', async () => {
    const world = await started('abc');
    const [a] = world.running;
    const told = world.running.map(({ keys }) => keys.told.length);
    const wallMs = world.clock.wallNow();
    for (const node of world.running) node.fate = () => ({ lost: 'refused' });
    await world.run(1_100);
    expect(a?.keys.reach).toMatchObject({ state: 'away', isReplaceable: false });
    expect(a?.ownership.reach).toEqual(a?.keys.reach);
    await world.run(20_000);
    expect(a?.keys.reach).toMatchObject({
      state: 'away',
      isReplaceable: true,
      cause: { code: 'STORE_FAILED', reason: 'unreachable' },
    });
    const since = a?.keys.reach.state === 'away' ? a.keys.reach.since : 0;
    expect(Math.abs(since - wallMs)).toBeLessThan(1_100);
    for (const node of world.running) node.fate = null;
    await world.run(5_000);
    expect(a?.keys.reach).toEqual({ state: 'reachable' });
    expect(world.running.map(({ keys }) => keys.told.length)).toEqual(told);
    expect(world.isEven()).toBe(true);
  });

  it('a starting node gets its lease and shards once the store is available', async () => {
    const world = new LeaseHolders();
    const node = await world.add('a', { fate: () => ({ lost: 'refused' }) });
    await world.run(5_000);
    expect(node.ownership.leaseId).toBeNull();
    node.fate = null;
    expect(await world.run(1_000, () => world.isEven())).toBe(true);
  });

  it('to only one node, that node loses its shards to the others, and later joins with a new lease', async () => {
    const world = await started('abc');
    const a = nodeOf(world, 'a');
    const { leaseId: life } = a.ownership;
    a.fate = () => ({ lost: 'request' });
    await world.run(6_500);
    expect(nodeOf(world, 'b').ownership.ownerOf(KIND, a.mine()[0] ?? -1).node).not.toBe('a');
    a.fate = null;
    expect(await world.run(3_000, () => world.isEven())).toBe(true);
    expect(a.ownership.leaseId).not.toBe(life);
  });
});

describe('nodes that are partitioned but reach the store', () => {
  it('keep their shards', async () => {
    const world = await started('abc');
    const told = world.running.map(({ keys }) => keys.told.length);
    const b = nodeOf(world, 'b');
    world.cut(b);
    await world.run(10_000);
    world.heal(b);
    await world.run(2_000);
    expect(world.running.map(({ keys }) => keys.told.length)).toEqual(told);
  });
});

describe('a message from another node', () => {
  it.each([
    ['nothing', undefined],
    ['a text', 'hello'],
    ['a type of a later release', { type: 'later', life: 1 }],
    ['a life that is no number', { type: 'ended', life: 'x' }],
    ['shards that are none', { type: 'owner', life: 1, shards: [[KIND, -1, 1], [KIND]] }],
    ['a shard beyond the last', { type: 'owner', life: 1, shards: [[KIND, 24, 9]] }],
  ])('is ignored when it is %s', async (_, message) => {
    const world = await started('ab');
    const [a] = world.running;
    a?.ownership.receive(message, 'b');
    await world.run(1_000);
    expect(world.isEven()).toBe(true);
    expect(a?.ownership.ownerOf(KIND, 24)).toEqual({ node: null, epoch: 0 });
  });

  it('that reports a new owner for a shard keeps this node from handing over that shard', async () => {
    const world = await started('ab');
    const a = nodeOf(world, 'a');
    a.keys.promiseMs = 1_000;
    await world.add('c');
    await world.run(500);
    const shard = a.mine().find((each) => a.keys.told.includes(`prepare ${KIND} ${each}`)) ?? -1;
    const { epoch } = a.ownership.ownerOf(KIND, shard);
    const life = nodeOf(world, 'b').ownership.leaseId;
    a.ownership.receive({ type: 'owner', life, shards: [[KIND, shard, epoch + 1]] }, 'b');
    expect(a.mine()).not.toContain(shard);
    await world.run(1_000);
    expect(a.keys.told.filter((text) => text.startsWith('finish')).join()).not.toMatch(
      new RegExp(`\\b${shard}\\b`),
    );
  });
});

describe('a session whose loss only one of its two nodes has noticed', () => {
  it('ends no lease, since other nodes forward the suspicion', async () => {
    const world = await started('abc');
    const [a, b] = [nodeOf(world, 'a'), nodeOf(world, 'b')];
    const { leaseId: life } = b.ownership;
    world.partUnnoticed(a, b);
    await world.run(5_000);
    expect(b.ownership.leaseId).toBe(life);
    expect(world.wrongs).toEqual([]);
  });
});

it('a node that has left sends no more statements and keeps no timer', async () => {
  const world = await started('ab');
  const a = nodeOf(world, 'a');
  void a.ownership.leave(1_000);
  await world.run(1_500);
  const before = world.statements.length;
  expect(a.clock.pending).toBe(0);
  a.ownership.receive({ type: 'hello', life: 5, isReply: false }, 'b');
  a.ownership.serve('late', 1);
  await a.ownership.leave(1_000);
  await world.run(5_000);
  expect(world.statements.slice(before).filter(({ node }) => node === 'a')).toEqual([]);
  expect(a.ownership.ownerOf(KIND, 1).node).toBe('b');
});
