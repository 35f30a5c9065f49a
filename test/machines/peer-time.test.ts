import { describe, expect, it } from 'vitest';
import type { ConnectReason } from '../../src/errors.ts';
import type { PeerEvent } from '../../src/machines/peer.ts';
import { PEER, startPeer } from './peer-rig.ts';

const dial: PeerEvent = { type: 'dial' };
const introduced: PeerEvent = { type: 'introduced' };
const beat: PeerEvent = { type: 'heartbeat' };
const failed = (failure: ConnectReason): PeerEvent => ({ type: 'dial.failed', failure });
const session = (number: number): PeerEvent => ({ type: 'session', session: number });
const closed = (number: number): PeerEvent => ({ type: 'session.closed', session: number });

describe('a peer that is dialled', () => {
  it('is dialled by its id, at once, and the dial ends with the session', () => {
    const { dials, send, state } = startPeer();
    send(dial);
    expect(dials).toMatchObject({ startedAtMs: [0], open: 1 });
    expect([...dials.peers]).toEqual([PEER.peer]);
    send(session(1));
    expect(state()).toBe('greeting');
    expect(dials.open).toBe(0);
  });

  it('is redialled with growing backoff, and reported unreachable once', () => {
    const { clock, dials, emitted, send, context } = startPeer();
    send(dial);
    for (const waitMs of [100, 200, 400]) {
      send(failed('refused'));
      clock.advance(waitMs - 1);
      expect(dials.open).toBe(0);
      clock.advance(1);
      expect(dials.open).toBe(1);
    }
    expect(dials.startedAtMs).toEqual([0, 100, 300, 700]);
    expect(emitted).toEqual([{ type: 'unreachable', failure: 'refused' }]);
    expect(context()).toMatchObject({ attempt: 3, lastFailure: 'refused' });
  });

  it('is dialled again when its address has led back to this node', () => {
    const { clock, dials, emitted, send, context } = startPeer();
    send(dial, failed('self'));
    clock.advance(100);
    expect(dials.startedAtMs).toEqual([0, 100]);
    expect(emitted).toEqual([{ type: 'unreachable', failure: 'self' }]);
    expect(context()).toMatchObject({ attempt: 1, lastFailure: 'self' });
  });

  it('is dialled on `introduced`, even after it has left, but not during a backoff', () => {
    const { clock, dials, send } = startPeer();
    send(introduced, failed('refused'), introduced);
    expect(dials).toMatchObject({ startedAtMs: [0], open: 0 });
    clock.advance(50);
    send({ type: 'leave' }, introduced);
    expect(dials).toMatchObject({ startedAtMs: [0, 50], open: 1 });
  });

  it('is dialled at once when a user asks during a backoff, and only once', () => {
    const { clock, dials, send } = startPeer();
    send(dial, failed('refused'));
    clock.advance(50);
    send(dial);
    clock.advance(10_000);
    expect(dials.startedAtMs).toEqual([0, 50]);
  });

  it('is not dialled again once it has opened a session from its side', () => {
    const { clock, dials, send, state } = startPeer();
    send(dial, failed('refused'), session(1), beat);
    clock.advance(10_000);
    expect(state()).toBe('alive');
    expect(dials.startedAtMs).toEqual([0]);
  });

  it.each<PeerEvent>([{ type: 'hangup' }, { type: 'leave' }])(
    'aborts its dial on $type and does not redial',
    (event) => {
      const { clock, dials, send } = startPeer();
      send(dial, event);
      expect({ open: dials.open, timers: clock.pending }).toEqual({ open: 0, timers: 0 });
    },
  );
});

describe('a new session with a peer', () => {
  it('is closed when no heartbeat comes in time', () => {
    const test = startPeer();
    test.send(session(1));
    test.clock.advance(499);
    expect(test.state()).toBe('greeting');
    test.clock.advance(1);
    expect(test.state()).toBe('waiting');
    expect(test.closed).toEqual([1]);
    expect(test.emitted).toEqual([{ type: 'unreachable', failure: 'timeout' }]);
    expect(test.context()).toMatchObject({ session: null, attempt: 1, delayMs: 100 });
  });

  it('that replaces another one before the first heartbeat gets the full greeting timeout', () => {
    const { clock, closed, send, state } = startPeer();
    send(session(1));
    clock.advance(400);
    send(session(2));
    expect(closed).toEqual([1]);
    clock.advance(499);
    expect(state()).toBe('greeting');
    clock.advance(1);
    expect(state()).toBe('waiting');
    expect(closed).toEqual([1, 2]);
  });

  it('counts as a failed dial when it ends before the first heartbeat', () => {
    const { closed: closedByChart, emitted, send, state, context } = startPeer();
    send(session(1), closed(1));
    expect(state()).toBe('waiting');
    expect(emitted).toEqual([{ type: 'unreachable', failure: 'protocol' }]);
    expect(context()).toMatchObject({ session: null, attempt: 1, delayMs: 100 });
    expect(closedByChart).toEqual([]);
  });

  it('may be replaced without a `down` event, and the close of the old session is then ignored', () => {
    const test = startPeer();
    test.send(session(1), beat, session(2), closed(1));
    expect(test.state()).toBe('alive');
    expect(test.closed).toEqual([1]);
    expect(test.context().session).toBe(2);
    expect(test.emitted).toEqual([{ type: 'up' }]);
  });

  it.each([
    { event: 'hangup', leaf: 'idle', reason: 'connection_closed', closes: [1], attempt: 0 },
    { event: 'leave', leaf: 'left', reason: 'graceful_shutdown', closes: [1], attempt: 0 },
    {
      event: 'silence.over',
      leaf: 'waiting',
      reason: 'heartbeat_timeout',
      closes: [1],
      attempt: 1,
    },
    {
      event: 'session.closed',
      leaf: 'waiting',
      reason: 'connection_closed',
      closes: [],
      attempt: 1,
    },
  ] as const)('ends on $event with the reason $reason', (given) => {
    for (const doubt of [[], [{ type: 'silence.suspect' }]] as const) {
      const test = startPeer();
      test.send(session(1), beat);
      const emittedBefore = test.emitted.length;
      test.send(...doubt, { type: given.event, session: 1 });
      expect(test.emitted.slice(emittedBefore + doubt.length)).toEqual([
        { type: 'down', reason: given.reason },
      ]);
      expect(test.state()).toBe(given.leaf);
      expect(test.closed).toEqual(given.closes);
      expect(test.context()).toMatchObject({
        session: null,
        lastFailure: given.reason,
        attempt: given.attempt,
      });
    }
  });

  it('is closed without a `down` when it was never up', () => {
    for (const type of ['hangup', 'leave'] as const) {
      const { closed, emitted, send } = startPeer();
      send(session(1), { type });
      expect({ closed, emitted }).toEqual({ closed: [1], emitted: [] });
    }
  });
});

describe('a peer that is up', () => {
  it('reports once when it becomes suspect, and once when it recovers', () => {
    const { emitted, send } = startPeer();
    send(session(1), beat);
    send({ type: 'silence.suspect' }, { type: 'silence.suspect' });
    send({ type: 'silence.fresh' }, { type: 'silence.fresh' });
    expect(emitted).toEqual([{ type: 'up' }, { type: 'suspect' }, { type: 'fresh' }]);
  });

  it('keeps its count of failed dials until it has been connected for a whole heartbeat timeout', () => {
    const { clock, send, context } = startPeer();
    send(dial, failed('refused'), dial, failed('refused'), session(1), beat);
    expect(context()).toMatchObject({ attempt: 2, lastFailure: null, reported: false });
    send({ type: 'silence.suspect' }, session(2));
    clock.advance(2_999);
    expect(context().attempt).toBe(2);
    clock.advance(1);
    expect(context().attempt).toBe(0);
    send(closed(2));
    expect(context()).toMatchObject({ attempt: 1, delayMs: 100 });
  });

  it('continues with the longer backoff if it goes down within one heartbeat timeout of connecting', () => {
    const { clock, dials, send } = startPeer();
    send(dial, failed('refused'));
    clock.advance(100);
    send(session(1), beat);
    clock.advance(2_999);
    send({ type: 'silence.over' });
    clock.advance(200);
    expect(dials.startedAtMs).toEqual([0, 100, 3_299]);
  });

  it('is reported unreachable again in its next outage', () => {
    const { clock, emitted, send } = startPeer();
    send(dial, failed('refused'), session(1), beat, closed(1));
    clock.advance(200);
    send(failed('unreachable'), dial, failed('timeout'));
    expect(emitted).toEqual([
      { type: 'unreachable', failure: 'refused' },
      { type: 'up' },
      { type: 'down', reason: 'connection_closed' },
      { type: 'unreachable', failure: 'unreachable' },
    ]);
  });

  it('leaves neither timer nor dial behind when stopped', () => {
    for (const events of [[dial], [session(1)], [session(1), beat], [dial, failed('busy')]]) {
      const { peer, clock, dials, send } = startPeer();
      send(...events);
      peer.stop();
      expect({ timers: clock.pending, dials: dials.open }).toEqual({ timers: 0, dials: 0 });
    }
  });
});
