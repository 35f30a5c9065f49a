import { describe, expect, it } from 'vitest';
import { createActor, initialTransition, transition } from 'xstate';
import { getShortestPaths } from 'xstate/graph';
import { type SeedEvent, seedMachine } from '../../src/machines/seed.ts';
import { eventTable, leafOf } from './event-table.ts';
import { EVENTS, NAME, startSeed } from './seed.fixtures.ts';

describe('the statechart for a seed address', () => {
  const GIVEN: Record<string, readonly SeedEvent['type'][]> = {
    dialing: [],
    waiting: ['round.failed'],
    held: ['round.met'],
    itself: ['round.self'],
  };
  const moves = eventTable(`
                 dialing  waiting  held     itself
    round.met    held     .        .        .
    round.failed waiting  .        .        .
    round.self   itself   .        .        .
    found        .        held     .        .
    lost         .        .        waiting  .
    dial         .        dialing  .        .
    redial       .        dialing  .        .
  `);

  it.each(moves)(
    'in $from, on $event, goes to $to (null: ignores the event)',
    ({ from, event, to }) => {
      let [before] = initialTransition(seedMachine, NAME);
      for (const type of GIVEN[from] ?? [])
        [before] = transition(seedMachine, before, EVENTS[type]);
      expect(before.value).toBe(from);
      const sent = Object.values(EVENTS).find(({ type }) => type === event);
      if (!sent) throw new Error(`no such event: ${event}`);

      const [after, actions] = transition(seedMachine, before, sent);
      expect(after.value).toBe(to ?? from);
      if (to === null) expect([actions, after.context]).toEqual([[], before.context]);
    },
  );

  it('can reach every state', () => {
    const paths = getShortestPaths(seedMachine, {
      input: NAME,
      events: Object.values(EVENTS),
      serializeState: ({ value }) => JSON.stringify(value),
      limit: 1_000,
    });
    const leaves = paths.map(({ state }) => leafOf(state.value));
    expect(leaves.sort()).toEqual(['dialing', 'held', 'itself', 'waiting']);
  });

  it('fails with an error if no `round` actor was provided for dialling', () => {
    const errors: unknown[] = [];
    const seed = createActor(seedMachine, { input: NAME });
    seed.subscribe({ error: (error) => errors.push(error) });
    seed.start();
    expect(errors.map(String)).toEqual([
      'Error: no round actor was provided for seed a@seed.example:4369',
    ]);
  });
});

describe('a seed address', () => {
  it("ignores `redial`, and keeps its backoff, if it has refused this node's secret", () => {
    const { seed, send, state } = startSeed();
    seed.send({ type: 'round.failed', failure: 'auth' });
    send('redial');
    expect(state()).toBe('waiting');
  });

  it.each([
    [false, 'waiting'],
    [true, 'dialing'],
  ])(
    'that closes links unanswered takes `redial` only if a node was met there (%s: %s)',
    (wasMet, expected) => {
      const { seed, send, state } = startSeed();
      if (wasMet) for (const type of ['round.met', 'lost', 'dial'] as const) send(type);
      seed.send({ type: 'round.failed', failure: 'protocol' });
      send('redial');
      expect(state()).toBe(expected);
    },
  );

  it('is tried at once, and with growing backoff while it fails', () => {
    const { clock, rounds, send, context } = startSeed();
    for (const waitMs of [100, 200, 400]) {
      send('round.failed');
      expect(rounds.open).toBe(0);
      clock.advance(waitMs);
      expect(rounds.open).toBe(1);
    }
    expect(rounds.startedAtMs).toEqual([0, 100, 300, 700]);
    expect([...rounds.seeds]).toEqual(['a@seed.example:4369']);
    expect(context()).toMatchObject({ attempt: 3, lastFailure: 'refused', nodes: [] });
  });

  it('is not tried while a session with a node found through it exists', () => {
    const { clock, rounds, send, context } = startSeed();
    send('round.failed');
    clock.advance(100);
    send('round.met');
    clock.advance(1_000_000);
    expect(rounds).toMatchObject({ startedAtMs: [0, 100], open: 0 });
    expect(context()).toMatchObject({
      nodes: ['a@10.0.0.1:4369', 'c@10.0.0.1:4370'],
      attempt: 0,
      lastFailure: null,
    });
  });

  it('is tried again after a short backoff once the last session is lost', () => {
    const { clock, rounds, send, context } = startSeed();
    send('round.failed');
    clock.advance(100);
    send('round.met');
    clock.advance(3_000);
    send('lost');
    expect(context()).toMatchObject({ attempt: 1, delayMs: 100 });
    clock.advance(100);
    expect(rounds.startedAtMs).toEqual([0, 100, 3_200]);
  });

  it('backs off further while its sessions are short-lived', () => {
    const { clock, send, context } = startSeed();
    send('round.failed');
    clock.advance(100);
    send('round.met');
    clock.advance(2_999);
    send('lost');
    expect(context()).toMatchObject({ attempt: 2, delayMs: 200 });
  });

  it('is not dialled again once its node has connected from its side', () => {
    const { clock, rounds, send, context } = startSeed();
    send('round.failed', 'found');
    clock.advance(1_000_000);
    expect(rounds.startedAtMs).toEqual([0]);
    expect(context()).toMatchObject({ nodes: ['a@10.0.0.1:4369'], attempt: 0, lastFailure: null });
  });

  it('that led back to this node is retried with growing backoff', () => {
    const { clock, rounds, send, context } = startSeed();
    for (const waitMs of [100, 200, 400]) {
      send('round.self');
      expect(context().lastFailure).toBe('self');
      expect(rounds.open).toBe(0);
      clock.advance(waitMs);
    }
    expect(rounds.startedAtMs).toEqual([0, 100, 300, 700]);
  });

  it('is searched for further nodes exactly while a node that was found through it is connected', () => {
    const { searches, send, context } = startSeed();
    expect(searches).toEqual([]);
    send('round.met');
    expect(searches).toEqual(['a@seed.example:4369']);
    send('round.met');
    expect(searches).toHaveLength(1);
    expect(context().nodes).toEqual(['a@10.0.0.1:4369', 'c@10.0.0.1:4370']);
    send('lost');
    expect(searches).toEqual([]);
  });
});
