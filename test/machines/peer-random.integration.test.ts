import { expect, it } from 'vitest';
import { check, startWatched } from './peer-random.fixtures.ts';

it('under random events, the peer statechart holds a session exactly while greeting or connected, and every other session is closed once', async () => {
  await check((steps) => {
    const test = startWatched();
    for (const step of steps) {
      test.apply(step);
      const held = test.context().session;
      expect(held !== null).toBe(['greeting', 'alive', 'suspect'].includes(test.state()));
      const fates = [...test.closed, ...test.endedByThemselves, ...(held === null ? [] : [held])];
      const all = Array.from({ length: test.sessions() }, (_, index) => index + 1);
      expect(fates.sort((a, b) => a - b).join()).toBe(all.join());
    }
  });
});

it('under random events, the peer statechart alternates `up` and `down`, and emits `unreachable` at most once between two `up` events', async () => {
  await check((steps) => {
    const test = startWatched();
    for (const step of steps) {
      test.apply(step);
      const turns = test.emitted.filter(({ type }) => type === 'up' || type === 'down').length;
      expect(turns % 2 === 1).toBe(test.peer.getSnapshot().matches('connected'));
    }
    const said = test.emitted.map(({ type }) => type);
    const turns = said.filter((type) => type === 'up' || type === 'down');
    expect(turns).toEqual(turns.map((_, index) => (index % 2 === 0 ? 'up' : 'down')));
    for (const outage of said.join(' ').split(/\bup\b/)) {
      expect(outage.split('unreachable').length).toBeLessThanOrEqual(2);
    }
  });
});

it('under random events, the peer statechart has a dial open only in `dialing`, and only the timers of its current state', async () => {
  const timers: Record<string, readonly number[]> = {
    idle: [0],
    left: [0],
    dialing: [0],
    waiting: [1],
    greeting: [1],
    // One timer runs until the peer has been connected for a whole heartbeat timeout.
    alive: [0, 1],
    suspect: [0, 1],
  };
  await check((steps) => {
    const test = startWatched();
    for (const step of steps) {
      test.apply(step);
      expect(test.dials.open).toBe(test.state() === 'dialing' ? 1 : 0);
      expect(timers[test.state()]).toContain(test.clock.pending);
    }
    test.peer.stop();
    expect({ timers: test.clock.pending, dials: test.dials.open }).toEqual({ timers: 0, dials: 0 });
  });
});
