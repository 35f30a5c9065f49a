import { expect, test } from 'vitest';
import { RetryQueue } from '../../../src/actors/association/retry-queue.ts';
import { IncomingMonitors } from '../../../src/actors/monitoring/incoming-monitors.ts';
import { OutgoingMonitors } from '../../../src/actors/monitoring/outgoing-monitors.ts';
import { ActorLimitError, OverloadedError } from '../../../src/errors/actors.ts';
import { NarrowPeer } from '../narrow-peer.ts';
import { partHost } from '../part-host.ts';

function startQueue(peer = new NarrowPeer()) {
  return { peer, retryQueue: new RetryQueue(peer.clock) };
}

test('messages that do not fit into the outbox are sent later, in order and once', () => {
  const { peer, retryQueue } = startQueue();
  retryQueue.deliver(peer.association, 0, 1);
  peer.room = 0;
  for (const message of [2, 3, 4]) retryQueue.deliver(peer.association, 0, message);
  expect(retryQueue.count(peer.association)).toBe(3);
  peer.clock.advance(50);
  expect(peer.heard).toEqual([1]);
  peer.room = 2;
  // Waiting messages go first.
  retryQueue.deliver(peer.association, 0, 5);
  expect(peer.heard).toEqual([1]);
  peer.clock.advance(50);
  expect([peer.heard, retryQueue.count(peer.association)]).toEqual([[1, 2, 3], 2]);
  peer.room = 10;
  peer.clock.advance(50);
  expect([peer.heard, retryQueue.count(peer.association)]).toEqual([[1, 2, 3, 4, 5], 0]);
  retryQueue.deliver(peer.association, 0, 6);
  expect([peer.heard, peer.clock.pending]).toEqual([[1, 2, 3, 4, 5, 6], 0]);
});

test('a full outbox for one peer does not delay the queued messages for another peer', () => {
  const { peer, retryQueue } = startQueue();
  const other = new NarrowPeer('other');
  for (const { association } of [peer, other]) {
    peer.room = 0;
    other.room = 0;
    retryQueue.deliver(association, 0, 'x');
  }
  other.room = 1;
  peer.clock.advance(50);
  expect([peer.heard, other.heard]).toEqual([[], ['x']]);
});

test('the retry queue sends the given fallback in place of a message that cannot be serialized, both immediately and after a full outbox', () => {
  const { peer, retryQueue } = startQueue();
  const message = { call: () => 1 };
  retryQueue.deliver(peer.association, 0, message, 'plain 1');
  peer.room = 0;
  retryQueue.deliver(peer.association, 0, message, 'plain 2');
  peer.room = 10;
  peer.clock.advance(50);
  expect(peer.heard).toEqual(['plain 1', 'plain 2']);
});

test('nothing stays queued for a lost node, or on a node that stops', () => {
  const { peer, retryQueue } = startQueue();
  peer.room = 0;
  retryQueue.deliver(peer.association, 0, 'lost');
  retryQueue.lost(peer.association);
  expect(retryQueue.count(peer.association)).toBe(0);
  retryQueue.deliver(peer.association, 0, 'stopped');
  retryQueue.stopped();
  expect(peer.clock.pending).toBe(0);
  peer.association.close();
  retryQueue.deliver(peer.association, 0, 'closed');
  expect(retryQueue.count(peer.association)).toBe(0);
});

test('at most `maxMonitors` exit notifications are queued for a peer that does not read, and further ones request a resync', () => {
  const { peer, retryQueue } = startQueue();
  const missed: unknown[] = [];
  const monitors = new IncomingMonitors({
    ...partHost(peer.clock, { maxMonitors: 3 }),
    retryQueue,
    requestResync: (association) => missed.push(association),
  });
  peer.room = 0;
  for (let token = 1; token <= 10; token += 1) monitors.sends.watch([token, 7], peer.association);
  expect(retryQueue.count(peer.association)).toBe(3);
  expect(missed).toEqual(new Array(7).fill(peer.association));
});

test('a stopped monitor counts against the limit until its `unwatch` can be sent', () => {
  const { peer, retryQueue } = startQueue();
  const outgoingMonitors = new OutgoingMonitors({
    ...partHost(peer.clock, { maxMonitors: 2 }),
    retryQueue,
  });
  const watch = () => outgoingMonitors.monitor(peer.association, 7, { down: () => {} });
  const ends = [watch(), watch()];
  peer.room = 0;
  for (const end of ends) end();
  expect(outgoingMonitors.size).toBe(0);
  peer.room = 10;
  expect(watch).toThrow(ActorLimitError);
  peer.clock.advance(50);
  watch();
  peer.room = 0;
  expect(watch).toThrow(OverloadedError);
  expect(outgoingMonitors.size).toBe(1);
  expect(peer.heard).toEqual([
    ['watch', 1, 7],
    ['watch', 2, 7],
    ['unwatch', 1],
    ['unwatch', 2],
    ['watch', 3, 7],
  ]);
});
