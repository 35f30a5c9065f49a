/**
 * What the compiler infers for sequences. `test/manual/programs/sequence-errors.test.ts` has what it refuses.
 */

import { defineKind } from 'chartmesh/durable';
import { type Outcome, type StepArgs, sequence } from 'chartmesh/machine';
import { testEntities } from 'chartmesh/testing';
import type { OutputFrom } from 'xstate';

/** Unlike an assignment, this tells `any` from other types. */
type Same<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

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
true satisfies Same<OutputFrom<typeof machine>, Outcome<{ sizes: number[]; pages: number }>>;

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
      true satisfies Same<typeof input, { to: string } | { page: number }>;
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

const mailKind = job<{ to: string }>('mails');
sequence<{ user: string }>()
  .step('rows', () => 3)
  .ifFailed(mailKind, (data, failure) => {
    true satisfies Same<typeof data.rows, number | undefined>;
    true satisfies Same<typeof failure.step, string>;
    return { input: { to: data.user } };
  })
  // @ts-expect-error: a mail needs `to`
  .ifFailed(mailKind, () => ({ input: {} }))
  .done(({ rows }) => rows + 1);
