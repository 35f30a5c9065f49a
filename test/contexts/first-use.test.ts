/** Only a fresh process has never used a store. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

test('the first store that a method enters after an asynchronous schema stays with its call', () => {
  const program = `
    import { AsyncLocalStorage } from 'node:async_hooks';
    import { validated } from 'chartmesh';
    const user = new AsyncLocalStorage();
    const schema = { '~standard': { version: 1, validate: async (value) => ({ value }) } };
    const whoAmI = validated(schema, (name) => {
      if (name) user.enterWith(name);
      return user.getStore() ?? 'nobody';
    });
    console.log(...(await Promise.all([whoAmI('ann'), whoAmI()])));`;
  const args = ['--input-type=module', '--eval', program];
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).toBe('ann nobody\n');
});

test('the import throws if a flag of Node.js would let one context reach another', () => {
  const program = `import('chartmesh').catch((error) => console.log(error.message));`;
  const args = ['--no-async-context-frame', '--eval', program];
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).toBe(
    'Invalid cluster configuration: the async context of one request could reach another: start Node.js without --no-async-context-frame\n',
  );
});
