import { setImmediate } from 'node:timers/promises';
import type { Network } from '../../src/ports.ts';
import type { NetworkWorld } from './network.ts';

export function overSockets(network: Network, isEncrypted: boolean): NetworkWorld {
  return {
    near: network,
    far: network,
    farHost: '127.0.0.1',
    isEncrypted,
    until: async (condition) => {
      while (!condition()) await setImmediate();
    },
    // Loopback needs no more than a few turns of the event loop.
    quiet: async () => {
      for (let turn = 0; turn < 200; turn += 1) await setImmediate();
    },
  };
}
