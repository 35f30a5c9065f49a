import { expect, test } from 'vitest';
import { Association } from '../../../src/actors/association/association.ts';
import { loopback } from '../../../src/actors/association/loopback.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { foreign, idleActor, partHost } from '../part-host.ts';

test('a node can send heartbeats between the messages of one record', () => {
  const clock = new TestClock();
  const steps: unknown[] = [];
  const table = {
    get: () => ({ ...idleActor, receive: (message: unknown) => steps.push(message) }),
  };
  const host = { ...partHost(clock), table, keepAlive: () => steps.push('heartbeat') };
  const outbox = loopback(clock, foreign, host.limits, {
    receive: (body) => association.receive(body),
    failed: (fault) => steps.push(fault),
  });
  const association: Association = new Association(host.self.id, host.self.uid, outbox, host);
  association.send(1, 'first');
  association.send(1, 'second');
  clock.settle();
  expect(steps).toEqual(['first', 'heartbeat', 'second', 'heartbeat']);
});
