import { describe, expect, it } from 'vitest';
import { LIMITS } from '../../../src/limits.ts';
import type { GossipEntry } from '../../../src/membership/gossip.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import type { BaseParts } from '../../../src/node/charts/base-parts.ts';
import type { Session } from '../../../src/node/session/session.ts';
import { Members } from '../../../src/node/view/members.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import type { ControlMessage } from '../../../src/wire/messages.ts';
import { givenParts } from '../given-parts.ts';

const SELF = NodeId.parse('a@10.0.0.1:4369');
const B = NodeId.parse('b@10.0.0.2:4369');
const C = NodeId.parse('c@10.0.0.3:4369');

const uid = (digit: string) => digit.repeat(32);

function claim(id: NodeId, claimed: Partial<GossipEntry> = {}): GossipEntry {
  return { id, uid: uid('b'), incarnation: 100, state: 'alive', ageMs: 0, ...claimed };
}

function members({ maxNodes = 100 } = {}) {
  const clock = new TestClock();
  const told: string[] = [];
  const sessions = new Map<NodeId, string>();
  /** Nodes whose tombstone must stay. */
  const kept = new Set<NodeId>();
  let changes = 0;
  const all = new Members(
    givenParts<BaseParts>({
      clock: clock.node(),
      config: {
        limits: { ...LIMITS, maxNodes, leftRetentionMs: 1_000, downRetentionMs: 10_000 },
      },
      sessions: {
        with: (id) => {
          const peerUid = sessions.get(id);
          const send = (message: ControlMessage) => {
            if (message.type !== 'accused') throw new Error(`unexpected ${message.type}`);
            told.push(`accuse ${id} ${message.uid[0]} ${message.incarnation}`);
          };
          return peerUid === undefined ? undefined : ({ peerUid, send } as Session);
        },
      },
      peers: { send: (id, { type }) => told.push(`${type} ${id}`) },
      reporter: { nameConflict: (id) => told.push(`conflict ${id}`) },
      changed: () => {
        changes += 1;
      },
    }),
    { id: SELF, uid: uid('a'), incarnation: 50 },
    {
      learned: (id) => told.push(`learned ${id}`),
      refuted: () => told.push('refuted'),
      isKept: (id) => kept.has(id),
      forgotten: (id, isReaped) => told.push(`${isReaped ? 'reaped' : 'evicted'} ${id}`),
    },
  );
  const hear = (...entries: GossipEntry[]) =>
    all.receive({ after: '', upTo: null, pull: false, entries });
  /** An authenticated session with the run `b` of a node. */
  const connect = (id: NodeId, incarnation = 100) => {
    all.proven(id, uid('b'), incarnation);
    sessions.set(id, uid('b'));
  };
  return { clock, all, told, sessions, kept, hear, connect, changes: () => changes };
}

describe('gossip', () => {
  it('about an alive node triggers a dial once for each new run of that node', () => {
    const { all, told, hear } = members();
    hear(claim(B));
    hear(claim(B));
    expect(told).toEqual([`learned ${B}`]);
    expect(all.others().map(({ id }) => id)).toEqual([B]);
    hear(claim(B, { uid: uid('c'), incarnation: 200 }));
    expect(told).toEqual([`learned ${B}`, `learned ${B}`]);
  });

  it('that a node has left stops the dialling, and removes the node from the list', () => {
    const { all, told, hear } = members();
    hear(claim(B));
    hear(claim(B, { state: 'left' }));
    expect(told).toEqual([`learned ${B}`, `leave ${B}`]);
    expect(all.others()).toEqual([]);
    expect(all.view.get(B)?.state).toBe('left');
  });

  it('that a node is down keeps the node in the list', () => {
    const { all, told, hear } = members();
    hear(claim(B));
    told.length = 0;
    hear(claim(B, { state: 'down' }));
    expect(told).toEqual([]);
    expect(all.others()).toMatchObject([{ id: B, state: 'down' }]);
  });

  it('that an unknown node is down or has left is not stored', () => {
    const { all, hear } = members();
    hear(claim(B, { state: 'down' }), claim(C, { state: 'left' }));
    expect([all.view.get(B), all.view.get(C)]).toEqual([undefined, undefined]);
  });

  it('that is older than what is known is ignored', () => {
    const { all, told, hear } = members();
    hear(claim(B), claim(B, { state: 'left', incarnation: 100 }));
    told.length = 0;
    hear(claim(B, { incarnation: 99 }), claim(B, { incarnation: 100 }));
    expect(told).toEqual([]);
    expect(all.view.get(B)?.state).toBe('left');
  });

  it('is dropped if the view is full or the node id is invalid', () => {
    const { all, told, hear } = members({ maxNodes: 2 });
    hear(claim(B), claim(C), { ...claim(C), id: 'no id' });
    expect(told).toEqual([`learned ${B}`]);
    expect(all.others()).toHaveLength(1);
  });
});

describe('gossip about a connected node', () => {
  it.each(['down', 'left'] as const)(
    'that says %s changes nothing and is forwarded to that node',
    (state) => {
      const { all, told, hear, connect } = members();
      connect(B);
      hear(claim(B, { state, incarnation: 100 }));
      expect(told).toEqual([`accuse ${B} b 100`]);
      expect(all.view.get(B)).toMatchObject({ state: 'alive', uid: uid('b'), incarnation: 100 });
    },
  );

  it('with an older incarnation is not forwarded to that node', () => {
    const { told, hear, connect } = members();
    connect(B);
    hear(claim(B, { state: 'down', incarnation: 99 }));
    expect(told).toEqual([]);
  });

  it('that names another run of it changes nothing, and is forwarded to the connected run', () => {
    const { all, told, hear, connect } = members();
    connect(B);
    hear(claim(B, { uid: uid('c'), incarnation: 300 }));
    expect(told).toEqual([`accuse ${B} c 300`]);
    expect(all.view.get(B)?.uid).toBe(uid('b'));
  });

  it.each(['down', 'left'] as const)(
    'that says %s of another run is not forwarded, since that is no name conflict',
    (state) => {
      const { all, told, hear, connect } = members();
      connect(B);
      hear(claim(B, { state, uid: uid('c'), incarnation: 100 }));
      expect(told).toEqual([]);
      expect(all.view.get(B)).toMatchObject({ state: 'alive', uid: uid('b'), incarnation: 100 });
    },
  );

  it('that says it is alive raises its incarnation in the view, without any notification', () => {
    const { all, told, hear, connect } = members();
    connect(B);
    hear(claim(B, { incarnation: 300 }));
    expect(told).toEqual([]);
    expect(all.view.get(B)?.incarnation).toBe(300);
  });
});

describe('gossip about this node itself', () => {
  it.each(['down', 'left'] as const)(
    'that says %s is refuted with a higher incarnation',
    (state) => {
      const { all, told, hear } = members();
      hear(claim(SELF, { uid: uid('a'), state, incarnation: 50 }));
      expect(all.self.incarnation).toBe(51);
      expect(all.view.get(SELF)).toMatchObject({ state: 'alive', incarnation: 51 });
      expect(told).toEqual(['refuted']);
    },
  );

  it('of an older incarnation is ignored', () => {
    const { all, hear } = members();
    hear(claim(SELF, { uid: uid('a'), state: 'down', incarnation: 49 }));
    expect(all.self.incarnation).toBe(50);
  });

  it('that names a later run is reported as a name conflict, and does not raise the incarnation', () => {
    const { all, told, hear } = members();
    hear(claim(SELF, { uid: uid('c'), incarnation: 500 }));
    expect(told).toEqual([`conflict ${SELF}`]);
    expect(all.self.incarnation).toBe(50);
  });

  it('that names an earlier run is ignored', () => {
    const { told, hear } = members();
    hear(claim(SELF, { uid: uid('c'), incarnation: 49 }));
    expect(told).toEqual([]);
  });
});

describe('the membership view, given direct knowledge of a peer,', () => {
  it('overrides any gossip with it when a session opens', () => {
    const { all, hear, connect } = members();
    hear(claim(B, { state: 'left', incarnation: 900 }));
    connect(B, 100);
    expect(all.view.get(B)).toMatchObject({ state: 'alive', incarnation: 100 });
  });

  it('raises the incarnation to what the peer reports, and never lowers it', () => {
    const { all, connect } = members();
    connect(B);
    all.updateIncarnation(B, uid('b'), 105);
    all.updateIncarnation(B, uid('b'), 103);
    expect(all.view.get(B)?.incarnation).toBe(105);
  });

  it('turns the entry into a tombstone with the current time when the session ends', () => {
    const { clock, all, sessions, connect } = members();
    connect(B);
    clock.advance(700);
    sessions.delete(B);
    all.lost(B, 'down');
    expect(all.view.get(B)).toMatchObject({ state: 'down', since: 700 });
    all.lost(C, 'down');
    expect(all.view.get(C)).toBeUndefined();
  });

  it('gives the incarnation that a peer must exceed, unless that same run is known alive', () => {
    const { all, hear } = members();
    hear(claim(B));
    expect(all.incarnationToExceed(B, uid('b'))).toBe(0);
    expect(all.incarnationToExceed(B, uid('c'))).toBe(100);
    hear(claim(B, { state: 'down' }));
    expect(all.incarnationToExceed(B, uid('b'))).toBe(100);
    expect(all.incarnationToExceed(C, uid('c'))).toBe(0);
  });

  it('ignores an incarnation from the distant future, and can exceed any that it accepts', () => {
    const { clock, all, hear, told } = members();
    const tenYears = Math.max(clock.wallNow(), Date.UTC(2026, 0)) + 10 * 31_557_600_000;
    hear(claim(B, { incarnation: tenYears + 1 }));
    expect(told).toEqual([]);
    hear(claim(B, { incarnation: tenYears }));
    expect(told).toEqual([`learned ${B}`]);
    all.raiseIncarnationAbove(tenYears);
    expect(all.self.incarnation).toBe(tenYears + 1);
  });

  it('reports a change only if an incarnation actually rises', () => {
    const { all, connect, changes } = members();
    connect(B);
    const before = changes();
    all.updateIncarnation(B, uid('b'), 100);
    all.raiseIncarnationAbove(10);
    expect(changes()).toBe(before);
    all.raiseIncarnationAbove(50);
    expect(changes()).toBe(before + 1);
  });
});

describe('tombstones in the membership view', () => {
  it('are removed after their retention time, unless they are marked to be kept', () => {
    const { clock, all, told, kept, hear } = members();
    hear(claim(B), claim(C));
    hear(claim(B, { state: 'left' }), claim(C, { state: 'down' }));
    told.length = 0;
    clock.advance(1_001);
    kept.add(B);
    all.reap();
    expect(told).toEqual([]);
    kept.delete(B);
    all.reap();
    expect(told).toEqual([`reaped ${B}`]);
    clock.advance(9_000);
    all.reap();
    expect(told).toEqual([`reaped ${B}`, `reaped ${C}`]);
    expect(all.others()).toEqual([]);
  });

  it('do not change the digest, which covers only alive nodes', () => {
    const { all, hear } = members();
    const before = all.view.digest;
    hear(claim(B, { state: 'down' }), claim(C, { state: 'left' }));
    expect(all.view.digest).toBe(before);
    hear(claim(B, { incarnation: 101 }));
    expect(all.view.digest).not.toBe(before);
  });
});

describe("a peer's gossiped view with `pull: true`", () => {
  it('is answered with the entries that are newer here, or with nothing if there are none', () => {
    const { all, hear } = members();
    hear(claim(B));
    const ask = (entries: readonly GossipEntry[]) =>
      all.receive({ after: '', upTo: null, pull: true, entries });
    const own = claim(SELF, { uid: uid('a'), incarnation: 50 });
    expect(ask([own, claim(B)])).toEqual([]);
    const answers = ask([own]);
    expect(answers.flatMap(({ entries }) => entries.map(({ id }) => id))).toEqual([B]);
    expect(answers.every(({ pull }) => !pull)).toBe(true);
  });
});

describe('a node that is known as alive only through gossip', () => {
  const doubted = (all: Members) => all.doubtful(1_000).map(({ id }) => id);

  it('is listed as doubtful after the retention period, so that a stale entry is not gossiped forever', () => {
    const { all, hear, clock } = members();
    hear(claim(B));
    clock.advance(999);
    expect(doubted(all)).toEqual([]);
    clock.advance(1);
    expect(doubted(all)).toEqual([B]);
  });

  it('gets a new retention period when a peer confirms recent contact with it', () => {
    const { all, hear, clock } = members();
    hear(claim(B));
    clock.advance(1_000);
    all.unmet(B);
    clock.advance(999);
    expect(doubted(all)).toEqual([]);
    clock.advance(1);
    expect(doubted(all)).toEqual([B]);
  });

  it('gets a new retention period when a higher incarnation replaces its tombstone', () => {
    const { all, hear, clock } = members();
    hear(claim(B));
    clock.advance(1_000);
    all.lost(B, 'down');
    expect(doubted(all)).toEqual([]);
    hear(claim(B, { incarnation: 101 }));
    expect(all.view.get(B)?.state).toBe('alive');
    clock.advance(999);
    expect(doubted(all)).toEqual([]);
  });

  it('is never listed as doubtful once it has connected and greeted', () => {
    const { all, hear, clock, connect } = members();
    hear(claim(B));
    connect(B);
    all.met(B);
    clock.advance(5_000);
    expect(doubted(all)).toEqual([]);
  });

  it('is not listed as doubtful after it has greeted, even if a second link to it never greets', () => {
    const { all, clock, connect } = members();
    connect(B);
    all.met(B);
    connect(B);
    clock.advance(5_000);
    expect(doubted(all)).toEqual([]);
  });

  it('is still listed as doubtful if it connected but never sent its greeting', () => {
    const { all, clock, connect } = members();
    connect(B);
    clock.advance(1_000);
    expect(doubted(all)).toEqual([B]);
  });
});

describe('a membership view that has reached `maxNodes`', () => {
  it('evicts a limited number of entries at once, since finding them takes time', () => {
    const ids = (letter: string) =>
      Array.from({ length: 50 }, (_, at) => NodeId.parse(`${letter}${at}@10.0.0.9:1`));
    const { clock, all, hear } = members({ maxNodes: 51 });
    hear(...ids('old').map((id) => claim(id)));
    hear(...ids('old').map((id) => claim(id, { state: 'down', incarnation: 101 })));
    const known = () => all.others().filter(({ state }) => state === 'alive').length;
    hear(...ids('new').map((id) => claim(id)));
    expect(known()).toBe(32);
    clock.advance(100);
    hear(...ids('new').map((id) => claim(id)));
    expect(known()).toBe(50);
  });

  it('evicts its oldest tombstone to make room for a new node', () => {
    const { all, told, connect, clock } = members({ maxNodes: 3 });
    connect(B);
    all.lost(B, 'left');
    clock.advance(10);
    connect(C);
    all.lost(C, 'down');
    const D = NodeId.parse('d@10.0.0.4:4369');
    expect(all.makeRoomFor(D, false)).toBe(true);
    expect(told).toEqual([`evicted ${B}`]);
    expect([all.view.get(B), all.view.get(C)?.state]).toEqual([undefined, 'down']);
  });

  it('evicts a tombstone for an alive node that is known only by gossip', () => {
    const { all, told, hear } = members({ maxNodes: 3 });
    hear(claim(B), claim(C));
    hear(claim(B, { state: 'down' }), claim(C, { state: 'left' }));
    const newcomer = NodeId.parse('d@10.0.0.4:4369');
    hear(claim(newcomer));
    expect(told.at(-1)).toBe(`learned ${newcomer}`);
    expect(all.view.get(newcomer)?.state).toBe('alive');
  });

  it('evicts a node that is known only by gossip for one that connects, but not for further gossip', () => {
    const { clock, all, told, hear, connect } = members({ maxNodes: 4 });
    connect(B);
    all.met(B);
    hear(claim(C));
    clock.advance(1);
    const [D, E] = [NodeId.parse('d@10.0.0.4:4369'), NodeId.parse('e@10.0.0.5:4369')];
    hear(claim(D), claim(E));
    expect(all.view.get(E)).toBe(undefined);
    expect(all.makeRoomFor(E, false)).toBe(false);
    expect(all.makeRoomFor(E, true)).toBe(true);
    expect(told.at(-1)).toBe(`evicted ${C}`);
    expect([all.view.get(C), all.view.get(B)?.state]).toEqual([undefined, 'alive']);
  });

  it('evicts nodes that it has never met before nodes that are temporarily unreachable', () => {
    const { clock, all, told, kept, hear, connect } = members({ maxNodes: 3 });
    connect(B);
    all.met(B);
    all.unmet(B);
    clock.advance(1);
    hear(claim(C));
    const [D, E] = [NodeId.parse('d@10.0.0.4:4369'), NodeId.parse('e@10.0.0.5:4369')];
    expect(all.makeRoomFor(D, true)).toBe(true);
    expect(told.at(-1)).toBe(`evicted ${C}`);
    connect(D);
    all.met(D);
    kept.add(D);
    expect(all.makeRoomFor(E, true)).toBe(true);
    expect(told.at(-1)).toBe(`evicted ${B}`);
  });

  it('evicts neither connected nodes nor tombstones that are marked to be kept', () => {
    const { all, kept, connect } = members({ maxNodes: 3 });
    connect(B);
    all.met(B);
    connect(C);
    all.lost(C, 'down');
    kept.add(C);
    expect(all.makeRoomFor(NodeId.parse('d@10.0.0.4:4369'), true)).toBe(false);
    expect(all.makeRoomFor(B, true)).toBe(true);
    expect(all.view.get(C)?.state).toBe('down');
  });
});
