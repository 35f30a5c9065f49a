import { createActor, fromCallback } from 'xstate';
import {
  type RoundLogic,
  type SearchLogic,
  type SeedEvent,
  type SeedInput,
  seedMachine,
} from '../../src/machines/seed.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';

const A = NodeId.parse('a@10.0.0.1:4369');

export const NAME: SeedInput = {
  seed: 'a@seed.example:4369',
  silenceLimitMs: 3_000,
  backoff: (attempt) => 100 * 2 ** attempt,
};

export const EVENTS: Record<SeedEvent['type'], SeedEvent> = {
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
export function startSeed() {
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
