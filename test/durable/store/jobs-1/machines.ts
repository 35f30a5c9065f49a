/** The kinds of the sample. It was written while `call` failed for the names in `input.waitsIn`. */
import { defineKind } from '../../../../src/durable/index.ts';
import { cron, sequence } from '../../../../src/machine.ts';

export function kindsWith(call: (name: string, waitsIn: string) => string) {
  const machine = sequence<{ waitsIn: string }>()
    .step('note', () => {})
    .step('load', ({ input }) => call('load', input.waitsIn))
    .sleep('rest', ({ waitsIn }) => (waitsIn === 'rest' ? 5_000 : 0))
    .each(
      'tell',
      ({ waitsIn }) => ['ada', 'bob'].map((name) => ({ name, waitsIn })),
      ({ input }) => call(input.name, input.waitsIn),
    )
    .done(({ load, tell }) => [load, ...tell].join());
  const scheduled = (name: string) =>
    defineKind({
      name,
      machine: sequence()
        .step('run', () => {})
        .done(),
      schedule: cron('* * * * *', 'UTC'),
    });
  return {
    jobs: defineKind({ name: 'jobs', machine }),
    sweeps: scheduled('sweeps'),
    reports: scheduled('reports'),
  };
}
