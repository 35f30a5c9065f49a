import { describe, expect, it } from 'vitest';
import { createActor, initialTransition, transition } from 'xstate';
import { getShortestPaths } from 'xstate/graph';
import { type PeerEvent, peerMachine } from '../../src/machines/peer.ts';
import { eventTable, leafOf } from './event-table.ts';
import { PEER } from './peer-rig.ts';

const HELD = 1;

const EVENTS: Record<string, PeerEvent> = {
  dial: { type: 'dial' },
  introduced: { type: 'introduced' },
  redial: { type: 'redial' },
  'dial.failed': { type: 'dial.failed', failure: 'refused' },
  'dial.failed/self': { type: 'dial.failed', failure: 'self' },
  session: { type: 'session', session: 2 },
  'session.closed': { type: 'session.closed', session: HELD },
  'session.closed/stale': { type: 'session.closed', session: 99 },
  heartbeat: { type: 'heartbeat' },
  'silence.suspect': { type: 'silence.suspect' },
  'silence.fresh': { type: 'silence.fresh' },
  'silence.over': { type: 'silence.over' },
  leave: { type: 'leave' },
  hangup: { type: 'hangup' },
};

const session: PeerEvent = { type: 'session', session: HELD };
const beat: PeerEvent = { type: 'heartbeat' };
const GIVEN: Record<string, readonly PeerEvent[]> = {
  idle: [],
  waiting: [{ type: 'dial' }, { type: 'dial.failed', failure: 'refused' }],
  left: [{ type: 'leave' }],
  redialing: [{ type: 'leave' }, { type: 'redial' }],
  dialing: [{ type: 'dial' }],
  greeting: [session],
  alive: [session, beat],
  suspect: [session, beat, { type: 'silence.suspect' }],
};

function reach(events: readonly PeerEvent[]) {
  let [snapshot, actions] = initialTransition(peerMachine, PEER);
  for (const event of events) [snapshot, actions] = transition(peerMachine, snapshot, event);
  return { snapshot, actions, names: actions.map(({ type }) => type) };
}

describe('the statechart for a peer', () => {
  const moves = eventTable(`
                         idle     waiting  left      dialing  greeting alive   suspect redialing
    dial                 dialing  dialing  dialing   .        .        .       .       dialing
    introduced           dialing  .        dialing   .        .        .       .       dialing
    dial.failed          .        .        .         waiting  .        .       .       left
    dial.failed/self     .        .        .         waiting  .        .       .       waiting
    session              greeting greeting greeting  greeting greeting alive   alive   greeting
    session.closed       .        .        .         .        waiting  waiting waiting .
    session.closed/stale .        .        .         .        .        .       .       .
    heartbeat            .        .        .         .        alive    .       .       .
    silence.suspect      .        .        .         .        .        suspect .       .
    silence.fresh        .        .        .         .        .        .       alive   .
    silence.over         .        .        .         .        waiting  waiting waiting .
    leave                left     left     left      left     left     left    left    left
    hangup               idle     idle     idle      idle     idle     idle    idle    idle
    redial               .        dialing  redialing .        .        .       .       .
  `);

  it.each(moves)(
    'in $from, on $event, goes to $to (null: ignores the event)',
    ({ from, event, to }) => {
      const given = GIVEN[from] ?? [];
      const sent = EVENTS[event];
      if (!sent) throw new Error(`no such event: ${event}`);
      const before = reach(given).snapshot;
      expect(leafOf(before.value)).toBe(from);

      const { snapshot, names } = reach([...given, sent]);
      expect(leafOf(snapshot.value)).toBe(to ?? from);
      if (to === null) {
        expect(names).toEqual([]);
        expect(snapshot.context).toEqual(before.context);
      }
    },
  );

  it('starts idle, without a session or earlier failures', () => {
    const { snapshot, names } = reach([]);
    expect(snapshot.value).toEqual({ disconnected: 'idle' });
    expect(snapshot.context).toMatchObject({
      session: null,
      attempt: 0,
      lastFailure: null,
      reported: false,
    });
    expect(names).toEqual(['closeHeld']);
  });

  it("ignores `redial`, and keeps its backoff, if the peer has refused this node's secret", () => {
    const rejected: PeerEvent = { type: 'dial.failed', failure: 'auth' };
    const { snapshot } = reach([{ type: 'dial' }, rejected, { type: 'redial' }]);
    expect(snapshot.value).toEqual({ disconnected: 'waiting' });
  });

  it('reports no outage if a peer that has left does not answer a redial', () => {
    const failed: PeerEvent = { type: 'dial.failed', failure: 'refused' };
    expect(reach([{ type: 'leave' }, { type: 'redial' }, failed]).names).toEqual(['endDial']);
  });

  it('sets no timer when it starts a dial', () => {
    expect(reach([{ type: 'dial' }]).names).toEqual(['beginDial']);
  });

  it('sets a timeout for the greeting', () => {
    expect(reach([session]).actions).toMatchObject([
      { type: 'closeHeld' },
      { type: 'xstate.raise', params: { delay: 500 } },
    ]);
  });

  it('closes the old session before it adopts its successor', () => {
    const { snapshot, actions } = reach([session, beat, { type: 'session', session: 2 }]);
    expect(actions.map(({ type }) => type)).toEqual(['closeHeld']);
    expect(snapshot.context.session).toBe(2);
  });

  it.each([
    ['disconnected', 'left', [{ type: 'leave' }]],
    ['connecting', 'dialing', [{ type: 'dial' }]],
    ['connected', 'alive', [session, beat]],
  ] as const)(
    'matches the public status `%s` in the corresponding state',
    (status, leaf, events) => {
      const { snapshot } = reach(events);
      expect(snapshot.value).toEqual({ [status]: leaf });
      expect(snapshot.matches(status)).toBe(true);
    },
  );

  it('can reach every state', () => {
    const paths = getShortestPaths(peerMachine, {
      input: PEER,
      events: Object.values(EVENTS),
      serializeState: ({ value }) => JSON.stringify(value),
      limit: 1_000,
    });
    const leaves = paths.map(({ state }) => leafOf(state.value));
    expect(leaves.sort()).toEqual([
      'alive',
      'dialing',
      'greeting',
      'idle',
      'left',
      'redialing',
      'suspect',
      'waiting',
    ]);
  });
});

describe('the statechart for a peer, if its actions were not provided,', () => {
  const startBare = () => {
    const errors: unknown[] = [];
    const peer = createActor(peerMachine, { input: PEER });
    peer.subscribe({ error: (error) => errors.push(error) });
    return { peer: peer.start(), errors };
  };

  it('fails loudly when it should dial', () => {
    const { peer, errors } = startBare();
    peer.send({ type: 'dial' });
    expect(errors.map(String)).toEqual([
      `Error: no beginDial action was provided for ${PEER.peer}`,
    ]);
  });

  it('fails loudly when it should close a session', () => {
    const { peer, errors } = startBare();
    peer.send(session);
    expect(errors).toEqual([]);
    peer.send({ type: 'hangup' });
    expect(errors.map(String)).toEqual(['Error: no closeHeld action was provided']);
  });
});
