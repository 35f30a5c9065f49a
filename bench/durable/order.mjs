// The chart of every benchmark of entities, for today's build and for a release.
const PATIENCE_MS = 30 * 86_400_000;

/** `more` lists additional actions for the event `pay`. */
export function orderMachine({ assign, setup }, reply, ...more) {
  return setup({
    delays: { patience: PATIENCE_MS },
    guards: { isPositive: ({ event }) => event.cents > 0 },
    actions: {
      add: assign({ cents: ({ context, event }) => context.cents + event.cents }),
      tell: reply(({ context }) => context.cents),
    },
  }).createMachine({
    context: { cents: 0 },
    initial: 'open',
    states: {
      open: {
        after: { patience: 'cancelled' },
        on: { pay: { guard: 'isPositive', actions: ['add', 'tell', ...more] } },
      },
      cancelled: { type: 'final' },
    },
  });
}
