import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf, filesOf } from '../../../harness/manual/blocks.ts';
import { createCluster } from '../../../src/index.ts';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';
import { runFiles } from '../pages/run-program.ts';
import { folderWith, replaced, sourceOf } from './load-source.ts';

const users = blockOf('docs/recipes/services.md', '// users.ts');

test('the test of a method in the recipes passes', async () => {
  const files = filesOf([users, blockOf('docs/recipes/services.md', '// users.test.ts')]);
  const program = runFiles(files, 'users.test.ts');
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toContain('pass 1');
});

const VITEST = fileURLToPath(new URL('../../../node_modules/vitest/vitest.mjs', import.meta.url));

/** Vitest loads the build as it would load an installed package. */
const VITEST_CONFIG = 'export default { test: { server: { deps: { external: [/dist/] } } } };';

/** Keeps the node of a file running until both workers have started one. */
const OVERLAP = `
  import { existsSync, writeFileSync } from 'node:fs';
  test('both workers run a node', { timeout: 60_000 }, async () => {
    writeFileSync('worker-' + process.env.VITEST_POOL_ID, '');
    await expect.poll(() => ['worker-1', 'worker-2'].every(existsSync), { timeout: 60_000 }).toBe(true);
  });`;

test('the Vitest test of a method that calls another service passes in three files on two parallel workers', async () => {
  const block = blockOf('docs/recipes/services.md', '// quotes.test.ts');
  const ports = [await freePort(), await freePort()];
  const copy = replaced(block, /14_000 \+ (.*);/, `[${ports}][$1 - 1];`) + OVERLAP;
  const cwd = folderWith({
    'vitest.config.mjs': VITEST_CONFIG,
    'quotes.ts': blockOf('docs/recipes/services.md', '// quotes.ts'),
    ...{ 'a.test.ts': copy, 'b.test.ts': copy, 'c.test.ts': copy },
  });
  const env = { ...process.env, NO_COLOR: '1' };
  const vitest = new Program([VITEST, 'run', '--maxWorkers=2'], { cwd, env });
  onTestFinished(() => vitest.dispose());
  expect(await vitest.exit(), vitest.log).toBe(0);
  expect(vitest.stdout).toMatch(/Tests +6 passed/);
});

test('the error for `port: 0` names a recipe that exists', async () => {
  const config = { nodeName: 'a', host: '127.0.0.1', port: 0 };
  const error = await createCluster().start(config).catch(String);
  const [, title, page = ''] = /"([^"]+)" in (docs\/\S+)/.exec(`${error}`) ?? [];
  expect(sourceOf(page)).toContain(`\n## ${title}\n`);
});

async function wrapping(methods: string) {
  const main = blockOf('docs/recipes/services.md', '// main.ts');
  return runFiles(filesOf([methods, main.replace('4001', `${await freePort()}`)]));
}

test('the wrapped methods of the recipes log a call, and refuse one without a user', async () => {
  const program = await wrapping(users);
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toBe(blockOf('docs/recipes/services.md', 'bob calls get'));
});

test("without the recipe's copy, a reply with an ORM's object fails, and its path is logged", async () => {
  const program = await wrapping(users.replace('name: user.name', 'owner: user'));
  expect(await program.exit()).toBe(1);
  expect(program.stderr).toMatch(/\[SERVICE_THREW\].* cannot be sent: owner /);
  expect(program.stderr).toContain('(not_serializable)');
});

test('the service of the README prints what its comment says', async () => {
  const start = `await Cluster.start({ nodeName: 'a', host: '127.0.0.1', port: ${await freePort()} });`;
  const block = blockOf('README.md', "serve('users'");
  const program = runFiles({ 'main.ts': `${start}\n${block}\nawait Cluster.stop();` });
  expect([await program.exit(), program.stdout], program.log).toEqual([0, 'Ann\n']);
});

async function publishing(block: string, program: string): Promise<string> {
  const main = `import { Cluster } from 'chartmesh';\n${program}\nawait Cluster.stop();`;
  const publisher = runFiles(filesOf([block, main]));
  expect(await publisher.exit(), publisher.log).toBe(0);
  return publisher.stdout;
}

test('the publisher of the recipes names the subscriber that is down, and the other one handles the event', async () => {
  const printed = await publishing(
    blockOf('docs/recipes/services.md', '// publish.ts'),
    `import { publish } from './publish.ts';
    await Cluster.start({ nodeName: 'a', host: '127.0.0.1', port: ${await freePort()} });
    const serve = (name) =>
      Cluster.actors.serve(name, { orderPlaced: ({ id }) => console.log(name, id) });
    const [mail] = [await serve('mail'), await serve('billing')];
    console.log(await publish({ id: 'o1' }));
    await mail.stop();
    console.log(await publish({ id: 'o2' }));`,
  );
  expect(printed).toBe("mail o1\nbilling o1\n[]\nbilling o2\n[ 'mail' ]\n");
});

test('an event that is published twice as jobs while its subscribers are down is handled once by each', async () => {
  const printed = await publishing(
    blockOf('docs/recipes/services.md', '// publish-jobs.ts'),
    `import { createCluster } from 'chartmesh';
    import { entities, memoryStore } from 'chartmesh/durable';
    import { orderKind, publisher } from './publish-jobs.ts';
    const store = memoryStore();
    const publish = publisher(store);
    await Cluster.start({ store });
    await publish({ id: 'o1' });
    await publish({ id: 'o1' });
    const worker = createCluster();
    await worker.start({ store });
    for (const name of ['order-mails', 'order-bills']) {
      const kind = orderKind(name, async ({ id }) => console.log(name, id));
      await entities(worker, kind).get('o1').result();
    }
    await worker.stop();`,
  );
  expect(printed).toBe('order-mails o1\norder-bills o1\n');
});
