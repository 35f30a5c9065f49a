// An order of three steps, with a history and an index.
import { assign, setup } from 'xstate';
import { defineKind, sequence, step } from '../support/build.mjs';
import { STEPS, work } from './orders.mjs';

const stage = (id, index) => ({
  invoke: {
    id,
    src: 'work',
    input: ({ context }) => context.done,
    onDone: {
      target: STEPS[index + 1] ?? 'finished',
      actions: assign({ done: ({ event }) => event.output }),
    },
  },
});

const machine = setup({ actors: { work: step(({ input }) => work(input)) } }).createMachine({
  context: ({ input }) => ({ ...input, done: 0 }),
  initial: STEPS[0],
  states: {
    ...Object.fromEntries(STEPS.map((id, index) => [id, stage(id, index)])),
    finished: { type: 'final' },
  },
  output: ({ context }) => context.done,
});

export const orderKind = defineKind({
  name: 'orders',
  machine,
  history: { keepMs: 86_400_000 },
  index: { customer: ({ context }) => context.customer },
});

/** The same order as a sequence. */
export function sequenceKind() {
  const parts = STEPS.reduce(
    (all, name, at) => all.step(name, ({ input }) => work(input[STEPS[at - 1]] ?? 0)),
    sequence(),
  );
  return defineKind({
    name: 'orders',
    machine: parts.done((data) => data[STEPS.at(-1)]),
    history: { keepMs: 86_400_000 },
    index: { customer: ({ context }) => context.input.customer },
  });
}
