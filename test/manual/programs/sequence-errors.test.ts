/** The compiler refuses ordinary mistakes in a sequence, in few words. */
import { expect, test } from 'vitest';
import { typeErrors } from './compile-examples.ts';

const START = `
import { defineKind } from 'chartmesh/durable';
import { cron, runEntity, sequence } from 'chartmesh/machine';
const mails = defineKind({ name: 'mails', machine: sequence<{ to: string }>().step('send', () => {}).done() });
const parts = sequence<{ id: string }>()
  .step('team', async ({ input }) => (input.id ? { members: ['ada'] } : null))
  .sleep('grace', 5)
  .step('count', async () => 1);
`;

const MISTAKES = [
  "parts.step('next', ({ input }) => input.taem)",
  "parts.step('next', ({ input }) => input.team.members)",
  "parts.step('team', () => 1)",
  "parts.step('id', () => 1)",
  "parts.step('done', () => 1)",
  "sequence<{ id: string }>().step('id', () => 1).done()",
  "parts.step('next', () => 1, { retrys: 1 })",
  "parts.step('next', () => 1, { ifPassed: 'one' })",
  "parts.step('next', () => fetch('/'))",
  "parts.each('next', () => ['/'], ({ input }) => fetch(input))",
  "parts.each('next', ({ count }) => count, () => 1)",
  "parts.each('next', async () => [1], () => 1)",
  "parts.sleep('next', '1d')",
  "parts.endUnless('team')",
  "parts.invoke('next', () => ({ input: { to: 1 } }), runEntity<typeof mails>('mails', { cancel: null }))",
  "parts.start('next', mails, () => ({ input: { to: 1 } }))",
  'parts.done(({ cuont }) => cuont)',
  "defineKind({ name: 'jobs', machine: parts.done(), schedule: cron('* * * * *', 'UTC') })",
];

test('each common mistake in a `sequence` gets a compiler error of at most 500 characters', async () => {
  const errors = await typeErrors(
    ['', ...MISTAKES].map((line, at) => ({
      path: `${at}`,
      blocks: [{ language: 'ts', line: 0, code: START + line }],
    })),
  );
  const isRefused = (_: string, at: number) => errors.some((error) => error.startsWith(`${at}:`));
  expect(['', ...MISTAKES].filter(isRefused)).toEqual(MISTAKES);
  expect(errors.filter(({ length }) => length > 500)).toEqual([]);
});
