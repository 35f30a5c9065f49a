/** A peer gets no notice of a lost publisher if its heartbeats show that it has met that run. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Association } from '../../../src/actors/association/association.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { View } from '../../../src/membership/view.ts';
import type { Session } from '../../../src/node/session/session.ts';
import { SessionTable } from '../../../src/node/session/session-table.ts';
import { MetRuns } from '../../../src/node/view/met-runs.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const runOf = (uid: string) =>
  ({
    id: NodeId.parse(`${uid[0]}@127.0.0.1:4369`),
    uid,
    incarnation: 1,
    state: 'alive',
    since: 0,
  }) as const;

/** The run `a1`, which knows `b1` and `c1`. The letter names the node. */
function nodeWithView() {
  const [view, sessions] = [new View(10), new SessionTable()];
  for (const uid of ['a1', 'b1', 'c1']) view.put(runOf(uid));
  const metRuns = new MetRuns({ members: { view, self: runOf('a1') }, sessions });
  const link = (uid: string, received: Partial<Session> = {}) => {
    const session = { peerId: runOf(uid).id, peerUid: uid, ...received } as Session;
    sessions.add(session);
    return session;
  };
  const hasMet = (peer: string, uid: string) =>
    metRuns.hasMet({ nodeId: runOf(peer).id, uid: peer }, uid);
  return { hasMet, link, metRuns, view };
}

test('a node is meshed only while it has a session with the very run of each live node', () => {
  const { link, metRuns, view } = nodeWithView();
  link('b1');
  expect(metRuns.isMeshed).toBe(false);
  link('c1');
  expect(metRuns.isMeshed).toBe(true);
  view.put(runOf('c2'));
  expect(metRuns.isMeshed).toBe(false);
  view.put({ ...runOf('c2'), state: 'down' });
  expect(metRuns.isMeshed).toBe(true);
});

test('a meshed peer has met only the live runs of a view that both nodes had', () => {
  const { hasMet, link, metRuns, view } = nodeWithView();
  view.put({ ...runOf('d1'), state: 'down' });
  const [session, { digest }] = [link('b1'), view];
  metRuns.peerIsMeshed(session, digest);
  view.put(runOf('e1'));
  metRuns.peerIsMeshed(session, digest);
  expect(['c1', 'd1', 'e1'].filter((uid) => hasMet('b1', uid))).toEqual(['c1']);
  expect(hasMet('b2', 'c1')).toBe(false);
});

test('a goodbye says that all have met a node only once each has sent data or a heartbeat', () => {
  const { link, metRuns, view } = nodeWithView();
  link('b1', { hasReceivedData: true });
  expect(metRuns.metBy).toBeUndefined();
  const session = link('c1', { hasGreeted: true, beatsReceived: 0 });
  expect(metRuns.metBy).toBeUndefined();
  session.beatsReceived = 1;
  expect(metRuns.metBy).toBe(view.digest);
});

test('a goodbye counts only for its sender, and for the live runs of a view that both had', () => {
  const { hasMet, link, metRuns, view } = nodeWithView();
  const [session, { digest }] = [link('b1'), view];
  view.put(runOf('d1'));
  metRuns.peerWasMetBy(session, digest);
  expect(hasMet('c1', 'b1')).toBe(false);
  metRuns.peerWasMetBy(session, view.digest);
  view.put(runOf('e1'));
  expect(['c1', 'c2', 'd1', 'e1'].filter((peer) => hasMet(peer, 'b1'))).toEqual(['c1', 'd1']);
  expect(hasMet('c1', 'd1')).toBe(false);
});

/** The nodes that are sent a notice of a lost publisher from now on. */
function watchNotices() {
  const send = vi.spyOn(Association.prototype, 'send');
  onTestFinished(() => send.mockRestore());
  return () =>
    send.mock.calls.flatMap(([, message], index) =>
      Array.isArray(message) && message[0] === 'topic.lost'
        ? (send.mock.contexts[index] as Association).nodeId.slice(0, 2)
        : [],
    );
}

test.each([
  ['stop', [], { gaps: 0, notices: 0 }],
  ['kill', [], { gaps: 1, notices: 12 }],
  ['stop', ['n4'], { gaps: 1, notices: 9 }],
] as const)(
  'the %s of a publisher before its first heartbeat, if it was cut from %j, causes %j',
  async (end, unreached, expected) => {
    const sim = createSimulation({ seed: 1, nodes: 5, config: { heartbeatIntervalMs: 60_000 } });
    onTestFinished(() => sim.dispose());
    for (const name of unreached) sim.cut('n5', name);
    for (const name of ['n1', 'n2', 'n3', 'n4']) sim.start(name);
    await sim.advance(2_000);
    let gaps = 0;
    sim
      .node('n4')
      .cluster.topic('news')
      .gaps$.subscribe(() => gaps++);
    sim.start('n5');
    await sim.advance(8_000);
    sim.node('n5').cluster.topic('news').publish('hello');
    await sim.advance(100);
    const receivers = watchNotices();
    sim[end]('n5');
    await sim.advance(1_000);
    expect({ gaps, notices: receivers().length }).toEqual(expected);
  },
);

test.each([
  ['stop', [], { gaps: 0, receivers: [] }],
  ['kill', [], { gaps: 1, receivers: [] }],
  ['stop', ['n4'], { gaps: 1, receivers: ['n4', 'n4', 'n4'] }],
  ['kill', ['n4'], { gaps: 1, receivers: ['n4', 'n4', 'n4'] }],
] as const)(
  'after the %s of one of five publishers that was cut from %j, only such nodes get notices',
  async (end, unreached, expected) => {
    const sim = createSimulation({ seed: 1, nodes: 5, config: { heartbeatIntervalMs: 1_000 } });
    onTestFinished(() => sim.dispose());
    for (const name of unreached) sim.cut('n5', name);
    sim.start();
    await sim.advance(10_000);
    for (const { cluster } of sim.nodes) cluster.topic('news').publish('hello');
    await sim.advance(100);
    let gaps = 0;
    sim
      .node('n4')
      .cluster.topic('news')
      .gaps$.subscribe(() => gaps++);
    const receivers = watchNotices();
    sim[end]('n5');
    await sim.advance(1_000);
    expect({ gaps, receivers: receivers() }).toEqual(expected);
  },
);
