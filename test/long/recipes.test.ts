/** Each recipe runs as it is written, and prints what its page shows. */
import { expect, onTestFinished, test } from 'vitest';
import { everyBlockOf } from '../readme/blocks.ts';
import { runProgram } from '../readme/run-program.ts';
import { freePort } from '../support/free-port.ts';
import { describePostgres, PostgresServer } from '../support/postgres-server.ts';

const RECIPES = {
  agent: [
    everyBlockOf('docs/recipes/agent.md', 'js'),
    everyBlockOf('docs/recipes/agent.md', 'text'),
  ],
  approval: [
    everyBlockOf('docs/recipes/approval.md', 'js'),
    everyBlockOf('docs/recipes/approval.md', 'text'),
  ],
  'child-workflows': [
    everyBlockOf('docs/recipes/child-workflows.md', 'js'),
    everyBlockOf('docs/recipes/child-workflows.md', 'text'),
  ],
  debounce: [
    everyBlockOf('docs/recipes/debounce.md', 'js'),
    everyBlockOf('docs/recipes/debounce.md', 'text'),
  ],
  erasure: [
    everyBlockOf('docs/recipes/erasure.md', 'js'),
    everyBlockOf('docs/recipes/erasure.md', 'text'),
  ],
  'fan-out': [
    everyBlockOf('docs/recipes/fan-out.md', 'js'),
    everyBlockOf('docs/recipes/fan-out.md', 'text'),
  ],
  pause: [
    everyBlockOf('docs/recipes/pause.md', 'js'),
    everyBlockOf('docs/recipes/pause.md', 'text'),
  ],
  retry: [
    everyBlockOf('docs/recipes/retry.md', 'js'),
    everyBlockOf('docs/recipes/retry.md', 'text'),
  ],
  saga: [everyBlockOf('docs/recipes/saga.md', 'js'), everyBlockOf('docs/recipes/saga.md', 'text')],
  schedule: [
    everyBlockOf('docs/recipes/schedule.md', 'js'),
    everyBlockOf('docs/recipes/schedule.md', 'text'),
  ],
  upgrading: [
    everyBlockOf('docs/recipes/upgrading.md', 'js'),
    everyBlockOf('docs/recipes/upgrading.md', 'text'),
  ],
  webhook: [
    everyBlockOf('docs/recipes/webhook.md', 'js'),
    everyBlockOf('docs/recipes/webhook.md', 'text'),
  ],
};

async function expectPrints([programs, outputs]: (readonly string[])[], variables = {}) {
  const program = runProgram(programs?.[0] ?? '', { env: { ...process.env, ...variables } });
  expect(await program.exit(), program.log).toBe(0);
  // Some recipes show steps that fail, which the default log reports.
  expect(program.stderr.replace(/^chartmesh \[(LAST_)?ATTEMPT_FAILED].*\n/gm, '')).toBe('');
  expect([program.stdout]).toEqual(outputs);
}

test.each(Object.entries(RECIPES))('%s', (_, blocks) => expectPrints(blocks));

describePostgres('on PostgreSQL', () => {
  async function startServer() {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const { host, user } = server.options;
    const urlOf = (database: string) => `postgres://${user}@/${database}?host=${host}`;
    return { server, urlOf, PG_URL: urlOf('postgres') };
  }

  test('own tables', async () => {
    const { PG_URL } = await startServer();
    const program = everyBlockOf('docs/recipes/own-tables.md', 'js');
    await expectPrints([program, everyBlockOf('docs/recipes/own-tables.md', 'text')], { PG_URL });
  });

  test('two nodes for production become ready, and stop at SIGTERM', async () => {
    const { PG_URL } = await startServer();
    const [source = ''] = everyBlockOf('docs/recipes/postgres.md', 'js');
    const shared = { ...process.env, PG_URL, HOST: '127.0.0.1', CLUSTER_SECRET: 'x'.repeat(32) };
    const nodes = [];
    for (const port of [await freePort(), await freePort()]) {
      const node = runProgram(source, { env: { ...shared, HEALTH_PORT: `${port}` } });
      await node.until(/^serving$/m);
      expect((await fetch(`http://127.0.0.1:${port}/readyz`)).status).toBe(200);
      nodes.push(node);
    }
    for (const node of nodes) {
      node.child.kill('SIGTERM');
      expect(await node.exit(), node.log).toBe(0);
      expect(node.stdout).toMatch(/^stopped$/m);
    }
  });
});
