import { describe, expect, it, vi } from 'vitest';
import type { ClusterEvent } from '../../src/inspect/events.ts';
import { HeartbeatLoop, type HeartbeatParts } from '../../src/node/heartbeat-loop.ts';
import type { Session } from '../../src/node/session/session.ts';
import { SessionTable } from '../../src/node/session/session-table.ts';
import type { Clock } from '../../src/ports.ts';
import { givenParts } from './given-parts.ts';
import { A, B, sessionPair } from './session-pair.ts';

const BEAT_MS = 1_000;
const T = 3_000;

/** The heartbeat loop of `a`. Each event is recorded with the silence at this moment. */
function loop(phase = 0) {
  const pair = sessionPair();
  const { session } = pair.a;
  const seen: [string, number][] = [];
  const beats: number[] = [];
  /** The silence of the peer that each heartbeat reports. */
  const ages: number[] = [];
  const lags: number[] = [];
  const scores: number[] = [];
  const sweeps: number[] = [];
  const newcomerSweeps: number[] = [];
  const zero = pair.clock.now();
  Object.assign(pair.a.clock, { machineStartedAt: zero });
  const spend = takingTime(pair.a.clock);
  const note = (what: string, about = session) => {
    seen.push([what, pair.clock.now() - about.liveness.lastReceivedAt]);
  };
  const end = (what: string) => (about: Session) => {
    note(what, about);
    about.cut();
    sessions.remove(about);
  };
  const nothing = () => {};
  const sessions = new SessionTable();
  sessions.add(session);
  const never = () => Number.POSITIVE_INFINITY;
  /** The times of the sweeps of renewals, and of the next renewal. */
  const renewal = { sweeps: [] as number[], dueMs: never() };
  const all = new HeartbeatLoop(
    givenParts<HeartbeatParts>({
      clock: pair.a.clock,
      config: { heartbeatIntervalMs: BEAT_MS, silenceLimitMs: T },
      counters: pair.a.counters,
      random: { float: () => phase },
      sessions,
      event: (event: ClusterEvent) => {
        if (event.type === 'timer.late') lags.push(event.lagMs);
        if (event.type === 'health.changed') scores.push(event.score);
      },
      exchange: {
        beat: (_, listenedUntil = pair.a.clock.now()) => {
          ages.push(session.liveness.silenceMs(listenedUntil));
          beats.push(pair.clock.now() - zero);
          spend.speak();
        },
        sweep: (now) => sweeps.push(now - zero),
      },
      peers: { send: (_, { type }) => note(type.replace('silence.', '')) },
      corroboration: { inquire: () => note('doubtful'), conclude: () => [] },
      sessionLifecycle: { lose: end('silent'), cut: end('stalled') },
      members: { initiates: () => false },
      pings: { send: () => true },
      renewals: {
        begin: nothing,
        sweep: (now) => {
          renewal.sweeps.push(now - zero);
          return zero + renewal.dueMs;
        },
      },
      newcomer: { sweep: (now) => newcomerSweeps.push(now - zero) },
      seeds: { sweep: nothing },
      fastRedials: { sweep: nothing },
      revocations: { sweep: never },
      rotation: { sweep: never },
      dialAddresses: { spread: nothing },
      damper: { sweep: nothing },
    }),
  );
  all.start();
  const hear = () => {
    pair.b.session.send({ type: 'ping', nonce: 1 });
    pair.clock.advance(1);
  };
  return {
    ...pair,
    all,
    session,
    seen,
    beats,
    ages,
    lags,
    scores,
    sweeps,
    hear,
    spend,
    renewal,
    sessions,
    newcomerSweeps,
  };
}

/** Makes each heartbeat and the next check take time, as the work of a real node does. */
function takingTime(clock: Pick<Clock, 'now' | 'afterPoll'>) {
  const now = clock.now.bind(clock);
  const afterPoll = clock.afterPoll.bind(clock);
  let spentMs = 0;
  const spend = {
    speakingMs: 0,
    readingMs: 0,
    work: (ms: number) => {
      spentMs += ms;
    },
    speak: () => {
      spentMs += spend.speakingMs;
    },
  };
  clock.now = () => now() + spentMs;
  clock.afterPoll = (run) =>
    afterPoll(() => {
      spentMs += spend.readingMs;
      spend.readingMs = 0;
      run();
    });
  return spend;
}

describe('the heartbeat loop', () => {
  it('sends heartbeats between slow messages, without blaming the peer for that time', () => {
    const { all, ages, spend } = loop();
    for (let message = 0; message < 100; message += 1) all.keepAlive();
    expect(ages).toEqual([]);
    for (let message = 0; message < 275; message += 1) {
      spend.work(20);
      all.keepAlive();
    }
    expect(ages).toEqual([0, 0, 0, 0, 0]);
  });

  it.each([0, 0.5, 0.99])(
    'sends one heartbeat per interval, accurate to a millisecond (phase %d)',
    (phase) => {
      const { clock, hear, beats } = loop(phase);
      for (let second = 0; second < 5; second += 1) {
        clock.advance(999);
        hear();
      }
      clock.advance(10);
      expect(beats).toHaveLength(5);
      beats.forEach((atMs, index) => {
        expect(atMs).toBeGreaterThanOrEqual((index + 1) * BEAT_MS);
        expect(atMs).toBeLessThanOrEqual((index + 1) * BEAT_MS + 1);
      });
    },
  );

  it.each([0, 0.3, 0.7])(
    'suspects a silent peer after 1.2 intervals, and drops it at the heartbeat timeout (phase %d)',
    (phase) => {
      const { clock, hear, seen } = loop(phase);
      clock.advance(437);
      hear();
      clock.advance(T + 400);
      expect(seen.map(([what]) => what)).toEqual(['suspect', 'doubtful', 'silent']);
      const [suspectMs, doubtfulMs, silentMs] = seen.map(([, silenceMs]) => silenceMs);
      expect(suspectMs).toBeGreaterThanOrEqual(1_200);
      expect(suspectMs).toBeLessThanOrEqual(1_300);
      // The last third of the time is for asking other nodes.
      expect(doubtfulMs).toBeGreaterThanOrEqual(2_000);
      expect(doubtfulMs).toBeLessThanOrEqual(2_100);
      expect(silentMs).toBeGreaterThanOrEqual(T);
      expect(silentMs).toBeLessThanOrEqual(T + 1);
    },
  );

  it('clears a suspicion at the first sign of life', () => {
    const { clock, hear, seen } = loop();
    clock.advance(1_500);
    hear();
    clock.advance(200);
    expect(seen.map(([what]) => what)).toEqual(['suspect', 'fresh']);
  });

  it('never blames a peer for a local pause: pending input is read first', () => {
    const { clock, a, b, session, seen, lags } = loop();
    clock.advance(500);
    a.clock.freeze();
    clock.advance(5_000);
    b.session.send({ type: 'ping', nonce: 1 });
    clock.advance(5_000);
    a.clock.thaw();
    clock.advance(50);
    expect(seen).toEqual([]);
    expect(lags).toHaveLength(1);
    expect(lags[0]).toBeGreaterThan(9_800);
    expect(session.isOpen).toBe(true);
  });

  it('reads pending input before it judges a peer, even if other code blocked the process just before the check', () => {
    const { clock, a, b, seen, session, lags } = loop();
    clock.advance(2_850);
    // From the tick of the timer until long after the scheduled check.
    const { afterPoll } = a.clock;
    a.clock.afterPoll = (run) => {
      a.clock.afterPoll = afterPoll;
      a.clock.freeze();
      afterPoll.call(a.clock, run);
    };
    clock.advance(110);
    expect(a.clock.frozen).toBe(true);
    b.session.send({ type: 'ping', nonce: 1 });
    clock.advance(5_000);
    a.clock.thaw();
    clock.advance(50);
    expect(seen.map(([what]) => what)).toEqual(['suspect', 'doubtful', 'fresh']);
    expect(session.isOpen).toBe(true);
    expect(lags[0]).toBeGreaterThan(4_900);
  });

  it('counts the time for its own sending or reading as a process pause only if one of them alone exceeds the threshold', () => {
    const { clock, beats, lags, spend } = loop();
    clock.advance(1_990);
    spend.speakingMs = 200;
    spend.readingMs = 200;
    clock.advance(100);
    expect(beats).toHaveLength(2);
    expect(spend.readingMs).toBe(0);
    expect(lags).toEqual([]);
    spend.speakingMs = 300;
    clock.advance(900);
    expect(beats).toHaveLength(3);
    expect(lags).toEqual([300]);
  });

  it('extends the timeout by the whole of one long pause, as when the host was suspended', () => {
    const { clock, a, b, seen } = loop();
    a.clock.freeze();
    b.clock.freeze();
    clock.advance(10 * T);
    a.clock.thaw();
    b.clock.thaw();
    clock.advance(100);
    expect(seen).toEqual([]);
    clock.advance(T);
    expect(seen.map(([what]) => what)).toEqual(['suspect', 'doubtful', 'silent']);
  });

  it('extends the timeout by a local pause, even if no input was waiting after it', () => {
    const { clock, a, seen } = loop();
    a.clock.freeze();
    clock.advance(2_000);
    a.clock.thaw();
    clock.advance(100);
    expect(seen).toEqual([]);
    clock.advance(T);
    expect(seen.map(([what]) => what)).toEqual(['suspect', 'doubtful', 'silent']);
    expect(seen[2]?.[1]).toBeGreaterThanOrEqual(T + 1_900);
    expect(seen[2]?.[1]).toBeLessThanOrEqual(T + 2_000 + 110);
  });

  it('drops a dead peer within three heartbeat timeouts, although this process pauses repeatedly', () => {
    const { clock, a, seen } = loop();
    for (let pause = 0; pause < 40 && seen.at(-1)?.[0] !== 'silent'; pause += 1) {
      a.clock.freeze();
      clock.advance(400);
      a.clock.thaw();
      clock.advance(20);
    }
    expect(seen.at(-1)?.[0]).toBe('silent');
    expect(seen.at(-1)?.[1]).toBeLessThanOrEqual(3 * T + 450);
  });

  it('raises its health score after each late tick, and lowers it after each clean interval', () => {
    const { clock, a, hear, scores } = loop();
    for (let pause = 0; pause < 3; pause += 1) {
      a.clock.freeze();
      clock.advance(400);
      a.clock.thaw();
      hear();
    }
    expect(scores).toEqual([1, 2, 3]);
    for (let second = 0; second < 5; second += 1) {
      hear();
      clock.advance(999);
    }
    expect(scores).toEqual([1, 2, 3, 2, 1, 0]);
  });

  it('lowers its score only after a whole clean interval, however long it was paused', () => {
    const { clock, a, hear, scores } = loop();
    for (let pause = 0; pause < 3; pause += 1) {
      a.clock.freeze();
      clock.advance(1_400);
      a.clock.thaw();
      hear();
      clock.advance(699);
    }
    // The last pause ended at 5,600 ms and counts against the interval up to 6,000 ms.
    expect(scores).toEqual([1, 2, 3]);
    clock.advance(690);
    expect(scores).toEqual([1, 2, 3]);
    clock.advance(10);
    expect(scores).toEqual([1, 2, 3, 2]);
  });

  it('waits longer for a silent peer while its own health score is raised', () => {
    const { clock, hear, seen, all } = loop();
    hear();
    // Refuted again in every interval: the score stays.
    for (let step = 0; step < 6; step += 1) {
      all.refuted();
      clock.advance(500);
    }
    clock.advance(T);
    const [what, silenceMs] = seen.at(-1) ?? [];
    expect(what).toBe('silent');
    expect(silenceMs).toBeGreaterThan(1.5 * T);
    expect(silenceMs).toBeLessThanOrEqual(3 * T);
  });

  it('sends a heartbeat between two polls, if each poll takes a whole interval', () => {
    const { a, clock, beats } = loop();
    a.clock.afterPoll = (run) => void a.clock.setTimeout(run, BEAT_MS);
    a.clock.freeze();
    clock.advance(1_000);
    a.clock.thaw();
    clock.advance(3_500);
    expect(beats).toEqual([1_000, 2_000, 3_000, 4_000]);
  });

  it('does not make up for heartbeats missed in a pause', () => {
    const { clock, a, hear, beats } = loop();
    a.clock.freeze();
    clock.advance(5_400);
    a.clock.thaw();
    hear();
    clock.advance(500);
    expect(beats).toHaveLength(1);
    clock.advance(600);
    expect(beats.at(-1)).toBe(6_000);
  });

  it('drops a peer that reads nothing for a whole heartbeat timeout, although it still sends', () => {
    const { clock, network, a, seen, session } = loop();
    network.cutOneWay(A, B);
    // More than the receive window of the peer, so some bytes stay queued here.
    a.link.write(new Uint8Array(4_000_000));
    for (let step = 0; step < 40 && session.isOpen; step += 1) {
      session.liveness.record(clock.now());
      clock.advance(100);
    }
    expect(seen.map(([what]) => what)).toEqual(['stalled']);
  });

  it('keeps a slow peer while its heartbeats show that it receives, and drops it when it stops', () => {
    const { clock, network, a, seen, session } = loop();
    network.cutOneWay(A, B);
    a.link.write(new Uint8Array(4_000_000));
    const beat = (receivedAgeMs: number) => {
      session.liveness.record(clock.now());
      session.beatReceived(clock.now(), receivedAgeMs);
      clock.advance(500);
    };
    for (let step = 0; step < 40; step += 1) beat(0);
    expect(seen).toEqual([]);
    for (let ageMs = 500; ageMs <= T; ageMs += 500) beat(ageMs);
    expect(seen.at(-1)?.[0]).toBe('stalled');
  });

  it('does nothing after stop, and leaves no timer', () => {
    const { clock, a, all, beats, sweeps } = loop();
    clock.advance(1_500);
    const before = [beats.length, sweeps.length];
    all.stop();
    clock.advance(10_000);
    expect([beats.length, sweeps.length]).toEqual(before);
    expect(a.clock.pending).toBe(0);
  });
});

describe('between two heartbeats', () => {
  it('no tick reads a healthy session, but each tick counts the time of a new node', () => {
    const { clock, session, renewal, newcomerSweeps } = loop();
    clock.advance(50);
    const reads = [vi.spyOn(session, 'isOpen', 'get'), vi.spyOn(session, 'wasIdleAt')];
    clock.advance(900);
    expect(reads.map(({ mock }) => mock.calls.length)).toEqual([0, 0]);
    expect(renewal.sweeps).toEqual([0]);
    expect(newcomerSweeps).toEqual([0, 100, 200, 300, 400, 500, 600, 700, 800, 900]);
  });

  it('the tick at which a renewal is due sweeps the renewals', () => {
    const { clock, renewal } = loop();
    renewal.dueMs = 700;
    clock.advance(750);
    expect(renewal.sweeps).toEqual([0, 700]);
  });

  it('the tick after a new session reads it', () => {
    const { clock, renewal, sessions, session } = loop();
    sessions.remove(session);
    clock.advance(350);
    sessions.add(session);
    clock.advance(600);
    expect(renewal.sweeps).toEqual([0, 400]);
  });

  it('a peer that reports a missed heartbeat is suspect at the next tick', () => {
    const { clock, session, seen } = loop();
    clock.advance(350);
    session.beatReceived(clock.now(), 1_200);
    clock.advance(51);
    expect(seen).toEqual([
      ['suspect', 400],
      ['doubtful', 400],
    ]);
  });

  it('a link that stalls is cut one timeout after the last tick at which it was idle', () => {
    const { clock, network, a, session, seen } = loop();
    clock.advance(550);
    // A stalled link in which not even the first bytes of the next write move.
    network.cutOneWay(A, B);
    vi.spyOn(a.link, 'flushedBytes', 'get').mockReturnValue(0);
    vi.spyOn(a.link, 'queuedBytes', 'get').mockReturnValue(10);
    session.sendNow({ type: 'ping', nonce: 1 });
    let elapsedMs = 550;
    for (; elapsedMs < 5_000 && session.isOpen; elapsedMs += 50) {
      session.liveness.record(clock.now());
      clock.advance(50);
    }
    expect([seen.map(([what]) => what), elapsedMs]).toEqual([['stalled'], 3_500]);
  });
});
