/**
 * What the compiler infers for sequences. `test/docs/sequence-errors.test.ts` has what it refuses.
 */
import { expectTypeOf } from 'vitest';
import type { OutputFrom } from 'xstate';
import { defineKind } from '../../src/durable/index.ts';
import { type Outcome, type StepArgs, sequence } from '../../src/machine.ts';
import { testEntities } from '../../src/testing/index.ts';

const machine = sequence<{ id: string }>()
  .step('team', async ({ input }) => (input.id ? { members: ['ada'] } : null))
  .endUnless('team')
  .each(
    'sizes',
    ({ team }) => team.members,
    async ({ input }) => input.length,
  )
  .step('pages', ({ progress = 0, report }: StepArgs<{ id: string }, number>) => {
    report(progress + 1);
    return progress;
  })
  .done(({ sizes, pages }) => ({ sizes, pages }));
expectTypeOf<OutputFrom<typeof machine>>().toEqualTypeOf<
  Outcome<{ sizes: number[]; pages: number }>
>();

const job = <Input extends object>(name: string) =>
  defineKind({
    name,
    machine: sequence<Input>()
      .step('run', () => 1)
      .done(),
  });
const kinds = [job<{ to: string }>('mails'), job<{ page: number }>('pages')];

await testEntities({
  kinds,
  steps: {
    run: ({ input }) => {
      expectTypeOf(input).toEqualTypeOf<{ to: string } | { page: number }>();
      return 1;
    },
  },
});
await testEntities({
  kinds,
  steps: { run: ({ input }: { input: { page: number } }) => input.page },
});
// @ts-expect-error: both steps return a number
await testEntities({ kinds, steps: { run: () => 'one' } });
