import { expect, test } from 'vitest';
import { ChildNode } from '../../support/child-node.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { measure } from '../../support/timing.ts';

const NUM_SHARDS = 64;

interface Requests {
  readonly asked: number;
  /** Requests that were abandoned after many attempts. */
  readonly lost: number;
  /** Answers by node. */
  readonly by: Readonly<Record<string, number>>;
  readonly failures: readonly {
    readonly code: string;
    readonly delivered: string;
    readonly nodeId?: string;
    readonly shard: number;
    readonly at: number;
  }[];
}

/** Starts three nodes that serve shards, and two that send requests. */
async function startAll() {
  const nodes: ChildNode[] = [];
  for (const nodeName of ['one', 'two', 'three', 'ann', 'ben']) {
    const seeds = nodes.map(({ id }) => id);
    nodes.push(await ChildNode.start({ nodeName, seeds }));
  }
  await waitForMesh(nodes, 5_000);
  const [one, two, three, ann, ben] = nodes;
  if (!one || !two || !three || !ann || !ben) throw new Error('five nodes were started');
  for (const node of [one, two, three]) await node.stress('serveShards', NUM_SHARDS);
  await untilShared([one, two, three]);
  for (const client of [ann, ben]) await client.stress('allAnswered', NUM_SHARDS);
  return { one, two, three, ann, ben };
}

const shardsOf = (node: ChildNode) => node.stress<readonly number[]>('shards');

/** A serving node may learn of a new node later than the clients do. */
async function untilShared(nodes: readonly ChildNode[]): Promise<void> {
  const all = async () => (await Promise.all(nodes.map(shardsOf))).flat().sort((a, b) => a - b);
  await expect.poll(all).toEqual(Array.from({ length: NUM_SHARDS }, (_, shard) => shard));
}

test('the shards of a node that is killed go to the others', async () => {
  const { one, two, three, ann, ben } = await startAll();
  const lost = await shardsOf(one);
  for (const client of [ann, ben]) await client.stress('startRequests', NUM_SHARDS, 50, false);
  // By then each client has had replies from all three.
  for (const client of [ann, ben]) await client.stress('allAnswered', NUM_SHARDS);

  const killedAt = one.kill();
  for (const client of [ann, ben]) {
    measure(
      'kill: all shards answer again',
      (await client.stress<number>('allAnswered', NUM_SHARDS)) - killedAt,
    );
  }
  for (const client of [ann, ben]) {
    const { failures, by } = await client.stress<Requests>('stopRequests');
    const atOwner = failures.filter(({ code }) => code === 'SHARD_OWNER_LOST');
    expect(atOwner.length).toBeGreaterThan(0);
    expect(new Set(atOwner.map(({ nodeId }) => nodeId))).toEqual(new Set([one.id]));
    measure(
      'kill: requests to its shards fail',
      Math.max(...atOwner.map(({ at }) => at)) - killedAt,
    );
    // The shards of the other nodes were not affected.
    expect(failures.filter(({ shard }) => !lost.includes(shard))).toEqual([]);
    const codes = failures.map(({ code }) => code);
    expect(codes.filter((code) => !/SHARD_OWNER_LOST|NO_SHARD_SUBSCRIBER/.test(code))).toEqual([]);
    expect(Object.keys(by).sort()).toEqual([one.id, two.id, three.id].sort());
  }
});

test('a node that joins takes over some shards, and no request is lost when a node leaves gracefully', async () => {
  const { one, two, three, ann } = await startAll();
  await ann.stress('startRequests', NUM_SHARDS, 10, true);
  const four = await ChildNode.start({ nodeName: 'four', seeds: [one.id] });
  await waitForMesh([one, two, three, four, ann], 5_000);
  await four.stress('serveShards', NUM_SHARDS);
  await untilShared([one, two, three, four]);
  await ann.stress('allAnswered', NUM_SHARDS);
  expect((await shardsOf(four)).length).toBeGreaterThan(0);

  await two.stress('stopServing');
  await two.stop();
  await ann.stress('allAnswered', NUM_SHARDS);
  const { asked, lost, by, failures } = await ann.stress<Requests>('stopRequests');
  expect(lost).toBe(0);
  expect(Object.values(by).reduce((sum, count) => sum + count, 0)).toBe(asked);
  expect(by[four.id]).toBeGreaterThan(0);
  // Each was refused before a handler saw it, so no retry ran anything twice.
  expect(failures.filter(({ delivered }) => delivered !== 'no')).toEqual([]);
});
