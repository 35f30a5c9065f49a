/**
 * Tests the limits on the notices with which a node tells its peers that it has lost a publisher of
 * topic messages. The campaign `topics` covers whole clusters.
 */
import { expect, test } from 'vitest';
import type { Association } from '../../../src/actors/association/association.ts';
import { LostPublishers } from '../../../src/actors/topics/lost-publishers.ts';
import { TopicSubscribers } from '../../../src/actors/topics/subscribers.ts';
import { OverloadedError } from '../../../src/errors/actors.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { createCounters } from '../../../src/system/counters.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { seededRandom } from '../../../src/testing/clock/random.ts';

const PEER = NodeId.parse('b@10.0.0.2:4369');

function nodeWithPeer() {
  const clock = new TestClock();
  const topicSubscribers = new TopicSubscribers();
  topicSubscribers.statusChanged('running');
  const gaps: string[] = [];
  topicSubscribers.gaps$.subscribe((id) => gaps.push(id));
  const part = new LostPublishers({
    host: { isLeaving: () => false },
    isGuest: false,
    ports: { clock, counters: createCounters(), random: seededRandom(1) },
    self: { id: NodeId.parse('a@10.0.0.1:4369'), uid: 'own' },
    topicSubscribers,
  });
  const outbox = { isFull: false, sent: [] as unknown[] };
  const send = (_: number, message: unknown) => {
    if (outbox.isFull) throw new OverloadedError(PEER);
    outbox.sent.push(message);
  };
  const fields: Partial<Association> = { nodeId: PEER, uid: 'peer', isGuest: false, send };
  const peer = fields as Association;
  part.met(peer);
  const receive = (uid: unknown, count: unknown) => part.sends['topic.lost']([uid, count], peer);
  return { clock, gaps, outbox, part, receive };
}

test('while the outbox is full, the latest 256 notices of lost publishers are kept, and one generic notice replaces the older ones', () => {
  const { clock, outbox, part } = nodeWithPeer();
  outbox.isFull = true;
  for (let run = 0; run < 1_000; run += 1) part.report(`run ${run}`, 1);
  clock.advance(1_000);
  outbox.isFull = false;
  clock.advance(1_000);
  expect(outbox.sent).toHaveLength(257);
  expect(outbox.sent.slice(0, 2)).toEqual([
    ['topic.lost', null, 0],
    ['topic.lost', 'run 744', 1],
  ]);
  expect(clock.pending).toBe(0);
});

test("a notice of a lost publisher emits the sender's id on `gaps$`, unless an earlier notice had at least the same message count", () => {
  const { gaps, receive } = nodeWithPeer();
  for (const count of [2, 2, 1]) receive('script', count);
  expect(gaps).toEqual([PEER]);
  receive('script', 3);
  receive(null, 0);
  expect(gaps).toEqual([PEER, PEER, PEER]);
});

test.for([
  ['this node', 'own', 1],
  ['a connected node', 'peer', 1],
  ['an overlong uid', 'x'.repeat(65), 1],
  ['a uid that is not a string', 7, 1],
  ['a count that is not a number', 'script', '1'],
] as const)(
  'a notice of a lost publisher emits nothing on `gaps$` if it names %s',
  ([, uid, count]) => {
    const { gaps, receive } = nodeWithPeer();
    receive(uid, count);
    expect(gaps).toEqual([]);
  },
);
