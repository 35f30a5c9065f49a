import { expect } from 'vitest';
import { allOrFew } from '../../support/cases.ts';
import { type HolderOptions, type LeaseHolder, LeaseHolders } from './lease-holders.ts';

/** Starts one node for each letter of `names`, and waits until the cluster is in a steady state. */
export async function started(names: string, options: HolderOptions = {}): Promise<LeaseHolders> {
  const world = new LeaseHolders(options);
  for (const name of names) await world.add(name);
  expect(await world.run(5_000, () => world.isEven())).toBe(true);
  await world.run(2_000 + 1_000 * world.random.float());
  return world;
}

export function nodeOf(world: LeaseHolders, name: string): LeaseHolder {
  const node = world.nodes.get(name);
  if (!node) throw new Error(`no node ${name}`);
  return node;
}

export const SEEDS = allOrFew([1, 2, 3, 4, 5, 6, 7, 8], [1, 2]);
