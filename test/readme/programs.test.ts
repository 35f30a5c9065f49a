/** The program of the page on observability. */
import { expect, test } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { blockOf } from './blocks.ts';
import { runProgram } from './run-program.ts';

test('the program of docs/observability.md logs events and shows its health', async () => {
  const source = blockOf('docs/observability.md', 'Cluster.start(');
  const [port, other] = [await freePort(), await freePort()];
  const program = runProgram(
    source
      .replace("host: '127.0.0.1'", `$&, port: ${port}`)
      .replace('127.0.0.1:4370', `127.0.0.1:${other}`),
  );
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toContain(`no answer from 127.0.0.1:${other}\n`);
  expect(program.stdout).toContain(`warn chartmesh seed 127.0.0.1:${other} cannot be reached`);
  expect(program.stdout).toContain(`self: 'a@127.0.0.1:${port}',\n  isRunning: true`);
});
