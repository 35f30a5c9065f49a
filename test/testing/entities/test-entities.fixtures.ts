import { onTestFinished } from 'vitest';
import { assign, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import type { AnyKind } from '../../../src/durable/kind.ts';
import { now, type StepOptions, step } from '../../../src/machine.ts';
import { type TestEntitiesOptions, testEntities } from '../../../src/testing/index.ts';

export const DAY_MS = 86_400_000;
export const START_MS = Date.UTC(2026, 0, 1);

export async function started<TKinds extends AnyKind>(options: TestEntitiesOptions<TKinds>) {
  const entities = await testEntities(options);
  onTestFinished(entities.dispose);
  return entities;
}

export function ordersWith(options: StepOptions = { retries: 4 }) {
  const charge = step<string, number>(() => Promise.reject(new Error('real')), options);
  const machine = setup({
    types: { context: {} as { outcome: string; at: number } },
    actors: { charge },
  }).createMachine({
    context: { outcome: 'expired', at: 0 },
    initial: 'open',
    states: {
      open: { on: { pay: 'charging' }, after: { [30 * DAY_MS]: 'over' } },
      charging: {
        invoke: {
          src: 'charge',
          input: 900,
          onDone: { target: 'over', actions: assign({ outcome: ({ event }) => event.output }) },
          onError: { target: 'over', actions: assign({ outcome: 'failed' }) },
        },
      },
      over: { type: 'final', entry: assign({ at: ({ self }) => now(self) }) },
    },
    output: ({ context }) => context.outcome,
  });
  return defineKind({ name: 'orders', machine });
}
export const orders = ordersWith();
export const paying = { kinds: [orders], steps: { charge: () => 'paid' } };
