import { expect, test } from 'vitest';
import { blockOf, filesOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { runFiles } from '../pages/run-program.ts';

const users = blockOf('docs/recipes/services.md', '// users.ts');

test('the test of a method in the recipes passes', async () => {
  const files = filesOf([users, blockOf('docs/recipes/services.md', '// users.test.ts')]);
  const program = runFiles(files, 'users.test.ts');
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toContain('pass 1');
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
