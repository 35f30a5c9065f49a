/** The program of docs/cluster/actors.md that serves a machine, with a counter that has a bug. */
import { expect, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { runFiles } from '../pages/run-program.ts';

async function serve(calls: string) {
  const counter = blockOf('docs/cluster/actors.md', '// counter.ts').replace(
    'count + 1',
    'no.count',
  );
  const main = blockOf('docs/cluster/actors.md', '// serve.ts').replace(
    '4001',
    `${await freePort()}`,
  );
  return runFiles({ 'main.ts': `${main}\n${calls}`, 'counter.ts': counter });
}

test('the served machine refuses an invalid event, and a graceful stop ends its process with code 0', async () => {
  const program = await serve(
    `console.log(await ref.ask({ type: 7 }).catch((error) => error.reason), await ref.ask({ type: 'read' }));
    process.once('SIGTERM', () => Cluster.stop());
    console.log('listening');`,
  );
  await program.until(/invalid 0\nlistening/);
  program.child.kill('SIGTERM');
  await expect.poll(() => program.child.exitCode).toBe(0);
});

test('the process exits with code 1 once its machine has used up its restarts', async () => {
  const { child } = await serve(
    `setInterval(() => ref.ask({ type: 'increment' }).catch(() => {}), 20);`,
  );
  await expect.poll(() => child.exitCode).toBe(1);
});
