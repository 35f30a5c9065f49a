import { expect, it } from 'vitest';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { simulatedKeys } from '../../src/testing/simulation/simulated-keys.ts';
import { A, virtualWorld } from './virtual-nodes.ts';

it('a node generates one key pair per second for all its dials', async () => {
  const world = virtualWorld();
  const keys = simulatedKeys(seededRandom(7));
  let made = 0;
  const counted = {
    ...keys,
    pair: () => {
      made += 1;
      return keys.pair();
    },
  };
  const others = Array.from({ length: 10 }, (_, index) => `10.0.1.${index + 1}`);
  for (const host of others) {
    await world.start(world.node(host), { host, nodeName: `n${host.at(-1)}` });
  }
  const dialer = world.node(A, { keys: counted });
  await world.start(dialer, { host: A });
  await Promise.all([
    ...others.map((host) => dialer.cluster.connect(`${host}:4369`)),
    world.advance(100),
  ]);
  expect(made).toBe(1);
  await world.advance(1_000);
  await Promise.all([dialer.cluster.ping('10.0.1.2:4369'), world.advance(100)]);
  expect(made).toBe(2);
});
