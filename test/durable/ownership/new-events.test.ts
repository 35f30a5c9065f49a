import { expect, test } from 'vitest';
import { LeaseTable } from '../../../src/durable/ownership/lease-table.ts';
import { NewEvents } from '../../../src/durable/ownership/new-events.ts';
import { Peers } from '../../../src/durable/ownership/peers.ts';
import { OWNERSHIP_TIMING } from '../../../src/durable/ownership/timing.ts';
import type { Clock } from '../../../src/ports.ts';

test('an unknown event waits until the lease of a joining peer is read, for at most 5 s', () => {
  let now = 0;
  const clock = { now: () => now, wallNow: () => now } as Clock;
  const leases = new LeaseTable(OWNERSHIP_TIMING);
  const peers = new Peers({ send() {}, probe: async () => true }, new Set());
  const own = { list: '', knows: (type: string) => type === 'pay' };
  const events = new NewEvents('orders', 1, own, {
    clock,
    leases,
    peers,
    waiting() {},
    awaitsAttempt: () => false,
  });
  const held = () => ['pay', 'hold'].filter((type) => events.holds(type, undefined, 0));

  events.expect('b');
  expect(held()).toEqual(['hold']);
  peers.add('b', 2);
  leases.read([{ life: 2, name: 'b', beat: 0, serves: [{ kind: 'orders', version: 1 }] }], now);
  expect(held()).toEqual([]);

  events.expect('c');
  now = 4_999;
  expect(held()).toEqual(['hold']);
  now = 5_000;
  expect(held()).toEqual([]);
});
