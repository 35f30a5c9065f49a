import { expect, test } from 'vitest';
import { countingDeploys } from '../../compatibility/counting-deploys.ts';
import { Lab, PORT } from '../../support/network-lab.ts';
import { inForm } from './figures.ts';
import { describeNetworks } from './networks.ts';

/** Each deploy replaces all three nodes. */
const DEPLOYS = inForm(1, 10);

describeNetworks('links that delay each packet by 75 ms', () => {
  test('cost a singleton and rooms no event and no call during rolling deploys', {
    timeout: 900_000,
  }, async () => {
    const weather = { delayMs: 75, jitterMs: 0, loss: 0, duplicate: 0, seed: 1 };
    const { hosts } = await Lab.open(4, { weather });
    const slots = hosts.map(({ address, namespace }) => ({
      namespace,
      config: { host: address, port: PORT },
    }));
    const builds = Array.from({ length: 3 + 3 * DEPLOYS }, () => 'today' as const);
    const { faults, events, runs } = await countingDeploys(builds, slots);
    expect(faults).toEqual([]);
    expect(events).toBeGreaterThanOrEqual(builds.length * 25);
    expect(runs).toBeGreaterThan(DEPLOYS);
  });
});
