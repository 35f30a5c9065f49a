import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createActor, fromCallback, initialTransition, transition } from 'xstate';
import { getShortestPaths } from 'xstate/graph';
import {
  type RoundLogic,
  type SearchLogic,
  type SeedEvent,
  type SeedInput,
  seedMachine,
} from '../../src/machines/seed.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';
import { eventTable, leafOf } from './event-table.ts';

const A = NodeId.parse('a@10.0.0.1:4369');

const NAME: SeedInput = {
  seed: 'a@seed.example:4369',
  silenceLimitMs: 3_000,
  backoff: (attempt) => 100 * 2 ** attempt,
};

const EVENTS: Record<SeedEvent['type'], SeedEvent> = {
  'round.met': { type: 'round.met', nodes: [A, NodeId.parse('c@10.0.0.1:4370')] },
  'round.failed': { type: 'round.failed', failure: 'refused' },
  'round.self': { type: 'round.self' },
  found: { type: 'found', node: A },
  lost: { type: 'lost' },
  dial: { type: 'dial' },
  redial: { type: 'redial' },
};

/**
 * A seed chart on its own clock. Its rounds (attempts to dial all addresses of the seed) only
 * record when they start and end.
 */
function startSeed() {
  const clock = new TestClock();
  const rounds = { startedAtMs: [] as number[], open: 0, seeds: new Set<string>() };
  const errors: unknown[] = [];
  const round: RoundLogic = fromCallback(({ input }) => {
    rounds.startedAtMs.push(clock.now());
    rounds.seeds.add(input.seed);
    rounds.open += 1;
    return () => {
      rounds.open -= 1;
    };
  });
  const searches: string[] = [];
  const search: SearchLogic = fromCallback(({ input }) => {
    searches.push(input.seed);
    return () => {
      searches.pop();
    };
  });
  const machine = seedMachine.provide({ actors: { round, search } });
  const seed = createActor(machine, { clock, input: NAME });
  seed.subscribe({ error: (error) => errors.push(error) });
  seed.start();
  const send = (...types: readonly SeedEvent['type'][]) => {
    for (const type of types) seed.send(EVENTS[type]);
  };
  const context = () => seed.getSnapshot().context;
  return {
    seed,
    clock,
    rounds,
    searches,
    errors,
    send,
    state: () => seed.getSnapshot().value,
    context,
  };
}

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

const TIMERS: Record<string, { readonly min: number; readonly max: number }> = {
  dialing: { min: 0, max: 0 },
  waiting: { min: 1, max: 1 },
  held: { min: 0, max: 1 },
  itself: { min: 1, max: 1 },
};

describe('the statechart for a seed address, after any random sequence of events,', () => {
  const event = fc.constantFrom(...Object.values(EVENTS).map(({ type }) => type));
  const wait = fc.constantFrom(1, 100, 8_000);
  const steps = fc.array(fc.oneof(event, wait), { maxLength: 40, size: 'max' });

  it('has at most one dial attempt open, has only the timers of its state, and can still connect', {
    tags: 'slow',
  }, () => {
    fc.assert(
      fc.property(steps, (steps) => {
        const test = startSeed();
        for (const step of steps) {
          if (typeof step === 'number') test.clock.advance(step);
          else test.send(step);
          expect(test.rounds.open).toBe(test.state() === 'dialing' ? 1 : 0);
          // `held` has one timer until the seed has been connected for a whole heartbeat timeout.
          const { min, max } = TIMERS[test.state()] ?? { min: 0, max: 0 };
          expect(test.clock.pending).toBeGreaterThanOrEqual(min);
          expect(test.clock.pending).toBeLessThanOrEqual(max);
        }
        // After the loss of its node the seed starts a round by itself, and a successful round
        // leads back to `held`.
        test.send('lost');
        test.clock.advance(Math.max(8_000, test.context().delayMs));
        expect(test.state()).toBe('dialing');
        test.send('round.met');
        expect(test.state()).toBe('held');
        expect(test.errors).toEqual([]);

        test.seed.stop();
        expect([test.clock.pending, test.rounds.open]).toEqual([0, 0]);
      }),
    );
  });
});
