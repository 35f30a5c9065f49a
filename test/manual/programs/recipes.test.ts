/** Each recipe runs as it is written, and prints what its page shows. */
import { expect, onTestFinished, test } from 'vitest';
import { everyBlockOf, fencesOf, PAGES } from '../../../harness/manual/blocks.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { runFiles } from '../pages/run-program.ts';

const RECIPES = {
  approval: [
    everyBlockOf('docs/recipes/approval.md', 'ts'),
    everyBlockOf('docs/recipes/approval.md', 'text'),
  ],
  'child-workflows': [
    everyBlockOf('docs/recipes/child-workflows.md', 'ts'),
    everyBlockOf('docs/recipes/child-workflows.md', 'text'),
  ],
  debounce: [
    everyBlockOf('docs/recipes/debounce.md', 'ts'),
    everyBlockOf('docs/recipes/debounce.md', 'text'),
  ],
  erasure: [
    everyBlockOf('docs/recipes/erasure.md', 'ts'),
    everyBlockOf('docs/recipes/erasure.md', 'text'),
  ],
  'fan-out': [
    everyBlockOf('docs/recipes/fan-out.md', 'ts'),
    everyBlockOf('docs/recipes/fan-out.md', 'text'),
  ],
  pause: [
    everyBlockOf('docs/recipes/pause.md', 'ts'),
    everyBlockOf('docs/recipes/pause.md', 'text'),
  ],
  retry: [
    everyBlockOf('docs/recipes/retry.md', 'ts'),
    everyBlockOf('docs/recipes/retry.md', 'text'),
  ],
  saga: [everyBlockOf('docs/recipes/saga.md', 'ts'), everyBlockOf('docs/recipes/saga.md', 'text')],
  schedule: [
    everyBlockOf('docs/recipes/schedule.md', 'ts'),
    everyBlockOf('docs/recipes/schedule.md', 'text').slice(0, 1),
  ],
  'edited schedule': [
    everyBlockOf('docs/recipes/schedule.md', 'ts').slice(1),
    everyBlockOf('docs/recipes/schedule.md', 'text').slice(1),
  ],
  webhook: [
    everyBlockOf('docs/recipes/webhook.md', 'ts'),
    everyBlockOf('docs/recipes/webhook.md', 'text'),
  ],
};

const run = (source = '', env = process.env) => runFiles({ 'main.ts': source }, 'main.ts', { env });

async function expectPrints([programs, outputs]: (readonly string[])[], variables = {}) {
  const program = run(programs?.[0], { ...process.env, ...variables });
  expect(await program.exit(), program.log).toBe(0);
  // Some recipes show steps that fail, which the default log reports.
  const reports = program.stderr
    .replace(/^chartmesh \[((LAST_)?ATTEMPT_FAILED|DATA_EXPIRED)].*\n/gm, '')
    .replace(/^.*\[CHARTMESH_RETENTION].*\n(\(Use .*--trace-warnings.*\n)?/gm, '');
  // The retry recipe also halts one payment.
  expect(reports.replace(/^chartmesh \[\w*HALTED].*with-slow.*\n(\s.*\n)*/m, '')).toBe('');
  expect([program.stdout]).toEqual(outputs);
}

test.each(Object.entries(RECIPES))(
  'the recipe %s prints the output that its page shows',
  (_, blocks) => expectPrints(blocks),
);

test('no recipe has a type cast except in the `types` of XState', () => {
  // Two pages show parts of examples that have their own tests.
  const blocks = PAGES.filter((page) => /^docs\/recipes\/(?!agent|answers)/.test(page)).flatMap(
    fencesOf,
  );
  const programs = blocks.filter(({ language }) => language !== 'text');
  expect(programs).toHaveLength(37);
  for (const { code } of programs) {
    const statements = code.replace(/^import .*|\/\/ .*|\{\} as /gm, '');
    expect(statements).not.toMatch(/ as |\bany\b|[\w)\]]!(?!=)/);
  }
});

describePostgres('on PostgreSQL', () => {
  async function startServer() {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const { host, user } = server.options;
    const urlOf = (database: string) => `postgres://${user}@/${database}?host=${host}`;
    return { server, urlOf, PG_URL: urlOf('postgres') };
  }

  test('the recipe for reports prints the output that its page shows', async () => {
    const { PG_URL } = await startServer();
    const program = everyBlockOf('docs/recipes/reports.md', 'ts');
    await expectPrints([program, everyBlockOf('docs/recipes/reports.md', 'text')], { PG_URL });
  });

  test('the recipe for an archive prints the output that its page shows', async () => {
    const { PG_URL } = await startServer();
    const program = everyBlockOf('docs/recipes/archive.md', 'ts');
    await expectPrints([program, everyBlockOf('docs/recipes/archive.md', 'text')], { PG_URL });
  });

  test("the recipe for the application's own tables prints the output that its page shows", async () => {
    const { PG_URL } = await startServer();
    const program = everyBlockOf('docs/recipes/own-tables.md', 'ts');
    await expectPrints([program, everyBlockOf('docs/recipes/own-tables.md', 'text')], { PG_URL });
  });
});
