import { expect, it } from 'vitest';
import { check, startWatched } from './peer-random.fixtures.ts';
import { PEER } from './peer-rig.ts';

it('under random events, the peer statechart alternates `suspect` and `fresh` while it is up, and never emits them otherwise', async () => {
  await check((steps) => {
    const test = startWatched();
    for (const step of steps) test.apply(step);
    const lives = test.emitted.map(({ type }) => type).join(' ');
    expect(lives).toMatch(
      /^(unreachable ?)*(up( suspect fresh)*( suspect)?( down( unreachable)* ?|$))*$/,
    );
  });
});

it('in any state, the peer statechart ignores `session.closed` for a session that it does not hold', async () => {
  await check((steps) => {
    const test = startWatched();
    for (const step of steps) test.apply(step);
    const before = test.peer.getSnapshot();
    const [closed, emitted] = [test.closed.length, test.emitted.length];
    test.send({ type: 'session.closed', session: 1_000 });
    const after = test.peer.getSnapshot();
    expect([after.value, after.context]).toEqual([before.value, before.context]);
    expect([test.closed.length, test.emitted.length]).toEqual([closed, emitted]);
  });
});

it('the peer statechart always redials after its backoff, and never dials by itself in `idle` or `left`', async () => {
  await check((steps) => {
    const test = startWatched();
    for (const step of steps) test.apply(step);
    const dialsBefore = test.dials.startedAtMs.length;
    const rests = ['idle', 'left'].includes(test.state());
    if (test.state() === 'waiting') test.clock.advance(test.context().delayMs);
    else if (rests) test.clock.advance(1_000_000);
    else return;
    expect(test.dials.startedAtMs.length - dialsBefore).toBe(rests ? 0 : 1);
  });
});

it('the peer statechart resets its backoff only after it has been connected for a whole heartbeat timeout', async () => {
  await check((steps) => {
    const test = startWatched();
    let upSinceMs: number | null = null;
    for (const step of steps) {
      const before = test.context().attempt;
      test.apply(step);
      const isUp = test.peer.getSnapshot().matches('connected');
      upSinceMs = isUp ? (upSinceMs ?? test.clock.now()) : null;
      const isHealthy = upSinceMs !== null && test.clock.now() - upSinceMs >= PEER.silenceLimitMs;
      if (isHealthy) expect(test.context().attempt).toBe(0);
      else expect(test.context().attempt).toBeGreaterThanOrEqual(before);
    }
  });
});

it('the peer statechart stays active, without errors, after any random sequence of events', async () => {
  await check((steps) => {
    const test = startWatched();
    for (const step of steps) test.apply(step);
    expect(test.errors).toEqual([]);
    expect(test.peer.getSnapshot().status).toBe('active');
  });
});
