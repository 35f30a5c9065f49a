import { expect, test } from 'vitest';
import { joinAsGuest } from '../../../src/api/guest.ts';
import { Reach } from '../../../src/operations/inventory/reach.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { A, B, C, PACE, virtualPair } from '../../api/virtual-nodes.ts';

test('to read a large cluster, the inventory dials all nodes, at most eight at a time', async () => {
  const ids = Array.from({ length: 50 }, (_, index) => `n${index}@10.0.0.1:${4_000 + index}`);
  const dialled: string[] = [];
  let present = 0;
  let most = 0;
  const connect = async (id: string) => {
    dialled.push(id);
    present += 1;
    most = Math.max(most, present);
    await new Promise(setImmediate);
    present -= 1;
    if (id === ids[3]) throw new Error('it is frozen');
  };
  const cluster = { getNodeIds: () => ids, isNodeConnected: () => false, connect };
  const host = { clock: { now: () => 0 }, actors: { openLife: null } };
  await new Reach(Object(cluster), Object(host)).nodes();
  expect({ dialled, most }).toEqual({ dialled: ids, most: 8 });
});

test("a guest's inventory includes a crashed node again as soon as it has restarted", async () => {
  const { world, b } = await virtualPair();
  const seeds = [`a@${A}:4369`];
  const { cluster } = world.node(C, { isGuest: true, defaultHost: () => C });
  const joined = joinAsGuest(cluster, { ...PACE, seeds });
  await world.advance(50);
  const reader = new InventoryReader(await joined);
  const answering = async () => {
    const counts = reader.running();
    await world.advance(50);
    return (await counts).nodes.filter(({ machines }) => machines).length;
  };
  expect(await answering()).toBe(2);
  b.clock.freeze();
  world.network.crash(B);
  await world.advance(50);
  expect(await answering()).toBe(1);
  await world.start(world.node(B), { host: B, seeds });
  await world.advance(500);
  expect(await answering()).toBe(2);
});
