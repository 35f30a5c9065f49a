import { expect } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { Build } from './member.ts';
import type { MixedCluster } from './mixed-cluster.ts';
import { ordersAt } from './orders.ts';

const PROBES = Array.from({ length: 16 }, (_, index) => `o-${index}`);

/** Resolves once both builds run entities, with the key of an order that each of them runs. */
export async function startBoth(site: MixedCluster, first: Build = LAST_RELEASE) {
  const a = await site.startShop(first, 'a');
  const b = await site.startShop(first === 'today' ? LAST_RELEASE : 'today', 'b');
  const orders = ordersAt(a);
  await Promise.all(PROBES.map((key) => orders.create(key, key)));
  const owners = () => Promise.all(PROBES.map((key) => orders.ask(key, { type: 'whichBuild' })));
  let builds: unknown[] = [];
  const haveSettled = async () => {
    const before = builds.join();
    builds = await owners();
    return new Set(builds).size === 2 && builds.join() === before;
  };
  await expect.poll(haveSettled, { interval: 500 }).toBe(true);
  const keyOn = (build: Build) => String(PROBES[builds.indexOf(build)]);
  return { a, b, keys: [keyOn(LAST_RELEASE), keyOn('today')] };
}
