/** Draws a scenario from a seed: two or three kinds whose charts use the features of entities. */
import { type AnyStateMachine, assign, createMachine, sendTo } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import type { AnyKind } from '../../../src/durable/kind.ts';
import {
  askEntity,
  entity,
  isDefiniteFailure,
  now,
  runEntity,
  type StepArgs,
  step,
} from '../../../src/machine.ts';
import { type Play, type Scenario, seededRandom } from '../../../src/testing/index.ts';

const STATES = ['s0', 's1', 's2', 's3'];
const EVENTS = ['x', 'y'];
const START_MS = Date.UTC(2026, 0, 1);

/** Whether the provider has accepted each idempotency key, and the keys of the actions that ran. */
type World = { calls: Map<string, boolean>; actions: string[] };

export function generated(seed: number): { scenario: Scenario; watched: string[] } {
  const random = seededRandom(seed);
  const chance = (share: number) => random.float() < share;
  const pick = <T>(items: readonly T[]) => items[Math.floor(random.float() * items.length)] as T;
  let world: World;
  // No two sums of these delays are within seconds of each other. Otherwise the two engines could
  // order the resulting deadlines differently.
  const delays = [41, 97, 223, 467, 941, 1_889, 3_779, 7_561, 15_131].map((s) => s * 1_000);
  const delay = () => delays.splice(Math.floor(random.float() * delays.length), 1)[0] ?? 99e6;

  function stateOf(name: string, at: number) {
    const later = () => pick(STATES.slice(at + 1));
    const count = assign({ count: ({ context }) => context.count + 1 });
    const send = sendTo(entity(name === 'a' ? 'b' : 'a', 'k'), { type: pick(EVENTS) });
    const entry = [
      ...(at > 0 && chance(0.4) ? [send] : []),
      ...(at > 0 && chance(0.1) ? ['note'] : []),
    ];
    // A machine may defer only the events for which it has a transition.
    const ignoring = { x: {}, y: {} };
    if (at === STATES.length - 1)
      return { entry, on: ignoring, ...(chance(0.5) && { type: 'final' }) };
    const isEarly = () => now() - START_MS < 20_000;
    const handlers = EVENTS.map((type) => {
      const choices = [later(), later(), { actions: count }, { target: later(), actions: count }];
      return [type, chance(0.05) ? { guard: isEarly, target: later() } : pick(choices)] as const;
    });
    const on = Object.fromEntries(handlers.filter(() => chance(0.6)));
    const onError = pick([later(), { guard: isDefiniteFailure, target: later() }]);
    const calls = [
      { src: 'call', onDone: later(), onError },
      ...(name === 'a'
        ? [
            { src: 'ask', input: { key: 'k', payload: {} }, onDone: later(), onError: later() },
            { src: 'run', input: { key: `k${at}` }, onDone: later(), onError: later() },
          ]
        : []),
    ];
    return {
      entry,
      on,
      ...(chance(name === 'a' ? 0.7 : 0.3) && { invoke: pick(calls) }),
      ...(chance(0.35) && { after: { [delay()]: later() } }),
      ...(chance(0.3) && { meta: { defer: EVENTS.filter((type) => !(type in on)) } }),
    };
  }

  function kindOf(name: string) {
    const states = Object.fromEntries(STATES.map((state, at) => [state, stateOf(name, at)]));
    const actors = {
      call: step(async () => {}, { retries: pick([0, 1]), minDelayMs: 5_000 }),
      ask: askEntity('b', pick(EVENTS), { timeoutMs: pick([undefined, 26_000]) }),
      run: runEntity('c', { cancel: pick([null, { type: 'x' }]) }),
    };
    const note = ({ self }: { self: { id: string } }) => {
      // Sorted, because the order in which different entities act must not affect the verdict.
      world.actions = [...world.actions, self.id].sort();
    };
    const config: object = { context: { count: 0 }, initial: 's0', states, output: name };
    const machine: AnyStateMachine = createMachine(config, { actors, actions: { note } });
    return defineKind({ name, machine }) as AnyKind;
  }

  const kinds = ['a', 'b', 'c'].map(kindOf);
  const customers = ['Ann', 'Bob'].map(
    (name) =>
      ({
        name,
        verb: name === 'Ann' ? 'will' : pick(['will', 'may'] as const),
        kind: pick([0, 0, 1]),
        how: pick(['ask', 'post', 'send'] as const),
        type: pick(EVENTS),
        once: pick([undefined, name]),
      }) as const,
  );
  const mayDecline = chance(0.5);
  const call = ({ key }: StepArgs<unknown>, { maybe }: Play<unknown>) => {
    if (!world.calls.has(key)) world.calls.set(key, !(mayDecline && maybe('it is declined')));
    world.calls = new Map([...world.calls].sort());
    if (!world.calls.get(key)) throw Object.assign(new Error('declined'), { retryable: false });
  };
  const scenario: Scenario = {
    kinds,
    world: () => {
      world = { calls: new Map(), actions: [] };
      return world;
    },
    steps: { call } as never,
    start: async (play) => {
      const of = (at: number) => play.of(kinds[at] as AnyKind);
      await of(1).create('k');
      await of(0).create('k');
      for (const { name, verb, kind, how, type, once } of customers) {
        play[verb](name, () =>
          of(kind)
            .get('k')
            [how]({ type } as never, { once }),
        );
      }
    },
  };
  return { scenario, watched: ['a/k', 'b/k', 'c/k0', 'c/k1', 'c/k2'] };
}
