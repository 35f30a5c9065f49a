import { type AnyStateMachine, createMachine } from 'xstate';
import { type AnyKind, defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import {
  type ExploreOptions,
  explore,
  type Play,
  type Scenario,
} from '../../../src/testing/index.ts';

const call = step(async () => {}, { retries: 1, minDelayMs: 60_000 });
export const ENDS = { good: {}, bad: {} };

export type Parts = Partial<Omit<Scenario, 'steps' | 'start'>> & {
  steps?: object;
  start?(entities: ReturnType<Play<unknown>['of']>, play: Play<unknown>): unknown;
};

/** Searches the entity `k/a`, which must never be in the state `bad`. */
export function search(machine: AnyStateMachine, parts: Parts, options?: ExploreOptions) {
  const kind = defineKind({ name: 'k', machine });
  const start = async (play: Play<unknown>) => {
    await play.of(kind).create('a');
    await parts.start?.(play.of<AnyKind>(kind), play);
  };
  const always: Scenario['always'] = { good: ({ state }) => state(kind, 'a')?.value !== 'bad' };
  return explore({ kinds: [kind], always, ...parts, start } as Scenario, options);
}

/** Calls a step, waits a minute, and then lets a guard decide. A retry delays all that follows. */
export function deciding(isBad: () => boolean, entry: unknown[] = [], logic = call) {
  const config: object = {
    initial: 'calling',
    states: {
      calling: { invoke: { src: 'call', onDone: 'waiting' } },
      waiting: { entry, after: { 60000: [{ guard: isBad, target: 'bad' }, 'good'] } },
      ...ENDS,
    },
  };
  return createMachine(config, { actors: { call: logic } });
}
export const steps = { call: () => {} };
