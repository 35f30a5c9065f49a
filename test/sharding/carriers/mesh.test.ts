import { afterAll, beforeAll, expect } from 'vitest';
import type { LocalCluster } from '../../../src/index.ts';
import { meshTransport } from '../../../src/sharding/carriers/mesh.ts';
import { createTestCluster } from '../../../src/testing/index.ts';
import { until } from '../../support/until.ts';
import { type MakeWorld, transportContract } from '../contract.ts';
import { PatientClock } from '../patient-clock.ts';
import { shardingPrograms } from '../programs.ts';

/**
 * How many round trips the clock waits for before it advances. That covers a request, its answer,
 * and the messages that the answer causes.
 */
const ROUNDS = 2;

/** The clock of two nodes with real sockets. It is paused while messages are in flight. */
class CrossingClock extends PatientClock {
  override async quiet(): Promise<void> {
    await super.quiet();
    for (let round = 0; round < ROUNDS; round += 1) {
      // An answered ping follows all earlier messages.
      await Promise.all([near.ping(far.getLocalNodeId()), far.ping(near.getLocalNodeId())]);
      await super.quiet();
    }
  }
}

const clock = new CrossingClock();
const [near, far] = [createTestCluster({ clock }), createTestCluster({ clock })];
let worlds = 0;

beforeAll(async () => {
  const common = { host: '127.0.0.1', port: 0 };
  await far.start({ ...common, nodeName: 'far' });
  await near.start({ ...common, nodeName: 'near', seeds: [far.getLocalNodeId()] });
  await until(() => near.getConnectedNodeCount() === 1 && far.getConnectedNodeCount() === 1);
});

afterAll(async () => {
  await Promise.all([near.stop(), far.stop()]);
});

/** Each test uses its own service on the same two nodes. */
function worldOver(asking: LocalCluster, answering: LocalCluster): MakeWorld {
  return async (options) => {
    worlds += 1;
    const named = { name: `world ${worlds}`, ...options };
    const transport = meshTransport(answering, named);
    return {
      near: asking === answering ? transport : meshTransport(asking, named),
      far: transport,
      clock,
      pass: (ms) => clock.pass(ms),
      until,
      dispose: async () => {
        const members = [asking, answering].map(({ actors }) => actors.names().size);
        expect(members).toEqual([0, 0]);
      },
    };
  };
}

const apart = worldOver(near, far);
const alone = worldOver(far, far);
transportContract('the mesh', apart);
transportContract('one node of the mesh', alone);
shardingPrograms('the mesh', apart);
shardingPrograms('one node of the mesh', alone);
