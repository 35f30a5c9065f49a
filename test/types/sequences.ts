/**
 * The types that the compiler infers for sequences. The mistakes that it must refuse are in
 * `test/manual/programs/sequence-errors.test.ts`.
 */

import { defineKind } from 'chartmesh/durable';
import { ifFailed, type Outcome, type Sequence, type StepArgs, sequence } from 'chartmesh/machine';
import { testEntities } from 'chartmesh/testing';
import type { OutputFrom, ProvidedActor } from 'xstate';

/**
 * Whether two types are identical. Unlike an assignment, this distinguishes `any` from other types.
 */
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
const exporting = sequence<{ user: string }>().step('rows', () => 3);
ifFailed(exporting, mailKind, (data, { step }) => {
  true satisfies Same<typeof data.rows, number | undefined>;
  true satisfies Same<typeof step, string>;
  return { key: step, ifExists: 'keep', input: { to: data.user } };
}).done(({ rows }) => rows + 1);
// @ts-expect-error: a mail needs `to`
ifFailed(exporting, mailKind, () => ({ input: {} }));

// A function that takes a `Sequence` infers the types of the parts so far.
function finish<I, R, A extends ProvidedActor, D extends string, L>(
  parts: Sequence<I, R, A, D, L>,
) {
  return parts.done((data) => data);
}
const counted = finish(sequence<{ id: string }>().step('rows', () => 3));
true satisfies Same<OutputFrom<typeof counted>, Outcome<{ id: string; rows: number }>>;

// A sequence that depends on a condition is a union of builders, which can still be continued.
const empty = sequence<{ id: string }>();
declare const shouldWait: boolean;
const first = empty.step('rows', () => 3);
(shouldWait ? first.sleep('grace', 5) : first).step('mail', ({ input }) => input.rows).done();

// A decorator may return a plain `Sequence`, and a variable may be assigned one.
type Empty = Sequence<{ id: string }, unknown, never, never, never>;
function logged(parts: Empty): Empty {
  return { ...parts, done: (output) => parts.done(output) };
}
let decorated = sequence<{ id: string }>();
decorated = logged(decorated);
