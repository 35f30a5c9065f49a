import { expect, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { runProgram } from './run-program.ts';

test('the cluster of the README prints what the README shows', async () => {
  const source = blockOf('README.md', '// cluster.mjs');
  const session = blockOf('README.md', '$ node cluster.mjs')
    .replaceAll(/\b4001\b/g, `${await freePort()}`)
    .replaceAll(/\b4002\b/g, `${await freePort()}`);
  const [first = '', second = ''] = session.match(/(?<=^\$ node cluster\.mjs ).*(?= &)/gm) ?? [];
  const env = { ...process.env, CHARTMESH_SECRET: 'as long as a secret ought to be' };
  const a = runProgram(source, { args: first.split(' '), env });
  await a.until(/running/);
  const b = runProgram(source, { args: second.split(' '), env });
  await b.until(/^up: /m);
  a.child.kill('SIGTERM');
  await b.until(/^down: .*\n/m);
  expect(b.stdout).toBe(session.replace(/^\$ .*\n/gm, ''));
  await a.exit();
  expect([a.child.signalCode, a.stderr, b.stderr]).toEqual(['SIGTERM', '', '']);
});

test('the first service of the guide prints what its page shows', async () => {
  const source = blockOf('docs/cluster/services.md', '// greet.mjs');
  const session = blockOf('docs/cluster/services.md', '$ node greet.mjs')
    .replaceAll(/\b4003\b/g, `${await freePort()}`)
    .replaceAll(/\b4004\b/g, `${await freePort()}`);
  const [first = '', second = ''] = session.match(/(?<=^\$ node greet\.mjs )[^&\n]*\d/gm) ?? [];
  const env = { ...process.env, CHARTMESH_SECRET: 'as long as a secret ought to be' };
  const greeter = runProgram(source, { args: first.split(' '), env });
  await greeter.until(/ready\n/);
  const caller = runProgram(source, { args: second.split(' '), env });
  expect(await caller.exit(), caller.log).toBe(0);
  expect(greeter.stdout + caller.stdout).toBe(session.replace(/^\$ .*\n/gm, ''));
});
