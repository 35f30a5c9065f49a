import { describe, expect, it } from 'vitest';
import type { ShardHost } from '../../../src/durable/ownership/shard-host.ts';
import { ShardTable } from '../../../src/durable/ownership/shard-table.ts';
import type { LeaseId } from '../../../src/durable/store/entity-store.ts';

const KIND = 'orders';
const OWN = 1;
const OTHER = 2;

function table() {
  const told: string[] = [];
  const host: ShardHost = {
    gained: (_, shard, epoch) => told.push(`gained ${shard} at ${epoch}`),
    lost: (_, shard) => told.push(`lost ${shard}`),
    isQuiet: () => true,
    isAwake: () => false,
    kept: (_, shard) => told.push(`kept ${shard}`),
    finish: async () => {},
    moved: () => {},
    reached: () => {},
  };
  const shards = new ShardTable(host);
  shards.setOwnLease(OWN);
  const read = (
    life: LeaseId | null,
    epoch: number,
    askedAt = shards.nextSequence(),
    isFree = false,
  ) => shards.read([{ kind: KIND, shard: 3, life, epoch, isFree, isMarked: true }], askedAt, 50);
  const learn = (life: LeaseId, epoch: number) =>
    shards.learn({ kind: KIND, shard: 3, leaseId: life, epoch });
  const known = () => shards.get(KIND, 3);
  return { told, shards, read, learn, known };
}

describe("a node's knowledge of a shard's owner", () => {
  it("comes from reading the store's shard table", () => {
    const { told, read, known } = table();
    read(OWN, 4);
    read(OWN, 4);
    read(OTHER, 5);
    expect(told).toEqual(['gained 3 at 4', 'lost 3']);
    expect(known()).toMatchObject({ leaseId: OTHER, epoch: 5, state: 'remote' });
  });

  it('also comes from messages, where the highest epoch wins', () => {
    const { told, learn, known } = table();
    expect(learn(OTHER, 5)).toBe(true);
    expect(learn(OWN, 4)).toBe(false);
    expect(known()).toMatchObject({ leaseId: OTHER, epoch: 5 });
    expect(told).toEqual([]);
  });

  it('is not overwritten by the result of an earlier read of the store', () => {
    const { told, shards, read, learn } = table();
    const askedAt = shards.nextSequence();
    learn(OWN, 5);
    read(OTHER, 4, askedAt);
    read(null, 5, askedAt, true);
    expect(told).toEqual(['gained 3 at 5']);
    read(OTHER, 6, askedAt);
    expect(told).toEqual(['gained 3 at 5', 'lost 3']);
  });

  it('is reset when the store has lost writes, and then needs a new epoch', () => {
    const { told, read, learn } = table();
    read(OWN, 4);
    learn(OTHER, 5);
    expect(read(OWN, 4)).toEqual([{ kind: KIND, shard: 3, epoch: 4 }]);
    expect(told).toEqual(['gained 3 at 4', 'lost 3']);
    learn(OWN, 5);
    expect(told).toEqual(['gained 3 at 4', 'lost 3', 'gained 3 at 5']);
  });

  it('reports a loss and a gain when the epoch changes under the same owner', () => {
    const { told, read } = table();
    read(OWN, 4);
    read(OWN, 6);
    expect(told).toEqual(['gained 3 at 4', 'lost 3', 'gained 3 at 6']);
  });

  it('is withdrawn by `doubt`, until a read of the store that began afterwards confirms it', () => {
    const { told, shards, read, known } = table();
    read(OWN, 4);
    const askedAt = shards.nextSequence();
    shards.doubt(KIND, 3);
    read(OWN, 4, askedAt);
    expect(known()).toMatchObject({ leaseId: null, state: 'remote' });
    read(OWN, 4);
    expect(told).toEqual(['gained 3 at 4', 'lost 3', 'gained 3 at 4']);
  });

  it('is dropped when the lease ends', () => {
    const { told, shards, read } = table();
    read(OWN, 4);
    shards.setOwnLease(null);
    shards.setOwnLease(7);
    expect(told).toEqual(['gained 3 at 4', 'lost 3']);
  });

  it('includes since when a shard is free', () => {
    const { shards, read, known } = table();
    read(OTHER, 4, shards.nextSequence(), true);
    expect(known()).toMatchObject({ leaseId: null, freeSinceMs: 50 });
    read(OTHER, 5);
    expect(known()).toMatchObject({ leaseId: OTHER, freeSinceMs: null });
  });
});

it('`settled` waits while a shard is being claimed, and resolves even if another node gets it', async () => {
  const { shards, learn } = table();
  await shards.settled(KIND, 3);
  shards.send(KIND, 3, 'claim');
  let isSettled = false;
  const settled = shards.settled(KIND, 3).then(() => {
    isSettled = true;
  });
  await Promise.resolve();
  expect(isSettled).toBe(false);
  learn(OTHER, 1);
  await settled;
});
