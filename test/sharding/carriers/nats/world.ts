import { setImmediate } from 'node:timers/promises';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { expect } from 'vitest';
import { natsTransport } from '../../../../src/sharding/carriers/nats.ts';
import type { MakeWorld } from '../../contract.ts';
import { PatientClock } from '../../patient-clock.ts';

/**
 * How many trips through the server the clock waits for before it advances: the request or offer,
 * its acceptance, the parts and the answer.
 */
const ROUNDS = 4;

/** The clock is paused while messages are in flight over the server. */
class CrossingClock extends PatientClock {
  readonly #connections: readonly NatsConnection[];

  constructor(connections: readonly NatsConnection[]) {
    super();
    this.#connections = connections;
  }

  override async quiet(): Promise<void> {
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const connection of this.#connections) {
        if (!connection.isClosed()) await connection.flush();
        await super.quiet();
      }
    }
  }
}

let worlds = 0;

/** Two connections to one server, with separate subjects. */
export async function openNatsWorld(
  servers: string,
  options: Parameters<MakeWorld>[0],
): ReturnType<MakeWorld> {
  const connections = await Promise.all([connect({ servers }), connect({ servers })]);
  const [nearby, faraway] = connections;
  const clock = new CrossingClock(connections);
  worlds += 1;
  const common = { clock, prefix: `world.${worlds}`, ...options };
  return {
    near: await natsTransport({ ...common, connection: nearby }),
    far: await natsTransport({ ...common, connection: faraway }),
    clock,
    pass: (ms) => clock.pass(ms),
    until: async (condition) => {
      while (!condition()) await setImmediate();
    },
    dispose: async () => {
      await Promise.all(connections.map((connection) => connection.close()));
      expect(clock.pending).toBe(0);
    },
  };
}
