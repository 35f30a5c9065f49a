// The machines that a chartmesh worker can serve. Each calls `work` once for a job. All but `asks`
// do so in the state `run`, and then finish.

const refusal = () => Object.assign(new Error('refused'), { retryable: false });

export const LOADS = {
  jobs: ({ sequence }, work, options) =>
    sequence()
      .step('run', ({ input }) => work(input), options)
      .done(),
  'jobs that report': ({ sequence }, work, options) => {
    const run = ({ input, report }) => work(input).then(() => report('half'));
    return sequence().step('run', run, options).done();
  },
  'jobs that retry': ({ sequence }, work, options) => {
    const run = ({ input, attempt }) =>
      attempt > 1 ? work(input) : Promise.reject(new Error('503'));
    return sequence()
      .step('run', run, { ...options, minDelayMs: 1 })
      .done();
  },
  'jobs that fail': ({ sequence }, work, options) => {
    const run = ({ input }) => work(input).then(() => Promise.reject(refusal()));
    return sequence()
      .step('run', run, { ...options, mayFail: true })
      .done();
  },
  'jobs that sleep': ({ sequence }, work, options) =>
    sequence()
      .step('first', () => {})
      .sleep('rest', 1)
      .step('run', ({ input }) => work(input), options)
      .done(),
  charts: ({ xstate, step }, work, options) =>
    xstate.setup({ actors: { run: step(({ input }) => work(input), options) } }).createMachine({
      context: ({ input }) => input,
      initial: 'run',
      states: {
        run: { invoke: { id: 'run', src: 'run', input: ({ context }) => context, onDone: 'done' } },
        done: { type: 'final' },
      },
    }),
  asks: ({ xstate, reply }, work) => {
    const count = xstate.assign({ count: ({ context }) => context.count + 1 });
    const answer = reply(({ event }) => void work(event));
    return xstate
      .setup({ actions: { count, answer } })
      .createMachine({ context: { count: 0 }, on: { add: { actions: ['count', 'answer'] } } });
  },
};
