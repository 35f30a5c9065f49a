import { TestClock } from '../../src/testing/clock/clock.ts';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { createMemoryNetwork } from '../../src/testing/network/memory-network.ts';
import { tcpNetwork } from '../../src/transport/tcp.ts';
import { tlsNetwork } from '../../src/transport/tls.ts';
import { overSockets } from './network.fixtures.ts';
import { networkContract } from './network.ts';

networkContract('tcp', () => overSockets(tcpNetwork(), false));

networkContract('tls without certificates', () =>
  overSockets(tlsNetwork({ kind: 'anonymous' }), true),
);

networkContract('memory', () => {
  const clock = new TestClock();
  const network = createMemoryNetwork({ clock, random: seededRandom(1) });
  return {
    near: network.host('10.0.0.1'),
    far: network.host('10.0.0.2'),
    farHost: '10.0.0.2',
    until: async (condition) => {
      while (!condition()) {
        if (!clock.runNext()) throw new Error('nothing is left to happen');
      }
    },
    quiet: async () => {
      while (clock.runNext());
    },
  };
});
