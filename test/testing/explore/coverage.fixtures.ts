import assert from 'node:assert/strict';
import { expect } from 'vitest';
import { type AnyStateMachine, assign, createMachine, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { type ExploreOptions, explore, type Play } from '../../../src/testing/index.ts';

export const real = async (): Promise<void> => assert.fail('the real service was called');
export const once = step(real, { retries: 0 });
export const ENDS = { good: { id: 'good' }, bad: {} };
export const NONE = { faults: 0 };

type Send = (type: string) => Promise<unknown>;
export type World = { isBooked: boolean };
export interface Parts {
  readonly steps?: Record<string, (args: { attempt: number }, play: Play<World>) => unknown>;
  start?(play: Play<World>, send: Send): unknown;
}

/** Searches one entity, which must never be in the state `bad` and must end without a booking. */
export function search(machine: AnyStateMachine, parts: Parts, options?: ExploreOptions) {
  const kind = defineKind({ name: 'k', machine });
  return explore(
    {
      kinds: [kind],
      world: (): World => ({ isBooked: false }),
      steps: parts.steps ?? {},
      start: async (play) => {
        await play.of(kind).create('a');
        await parts.start?.(play, (type) => play.of(kind).get('a').ask({ type }));
      },
      always: { 'never bad': ({ state }) => state(kind, 'a')?.value !== 'bad' },
      atEnd: { 'nothing is booked': ({ world }) => !world.isBooked },
    },
    options,
  );
}

export const violation = (text: string) => ({
  reason: 'violation',
  message: expect.stringContaining(text),
});
export const call = { steps: { call: () => {} } };
export const switched = createMachine({
  initial: 'idle',
  states: { idle: { on: { good: 'good', bad: 'bad' } }, ...ENDS },
});

export const tolerant = (actions = assign({})) =>
  setup({ actors: { call: once } }).createMachine({
    invoke: { src: 'call', onError: { actions: actions as never } },
  });
