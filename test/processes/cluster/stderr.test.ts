/** The default log of a real process. */
import { expect, onTestFinished, test } from 'vitest';
import { Program } from '../../support/program.ts';

/** Halts three orders, one after the other, when it gets SIGUSR2. */
const SHOP = `
  import { once } from 'node:events';
  import { defineKind, entities, memoryStore } from 'chartmesh/durable';
  import { createTestCluster } from 'chartmesh/testing';
  import { filter, firstValueFrom } from 'rxjs';
  import { createMachine, fromPromise } from 'xstate';

  const charge = fromPromise(() => Promise.reject(new Error('bank down')));
  const machine = createMachine({ invoke: { src: 'charge' } }, { actors: { charge } });
  const cluster = createTestCluster();
  const orders = entities(cluster, defineKind({ name: 'orders', machine }));
  await cluster.start({ store: memoryStore(), port: 0 });
  const signal = once(process, 'SIGUSR2');
  console.log('ready');
  await signal;
  for (const key of ['a', 'b', 'c']) {
    const halts = cluster.events$.pipe(filter(({ type }) => type === 'entity.halted'));
    await Promise.all([firstValueFrom(halts), orders.create(key)]);
  }
  await cluster.stop();
  console.log('stopped');
`;

async function startShop(): Promise<Program> {
  const program = new Program(['--input-type=module', '--eval', SHOP]);
  onTestFinished(() => program.dispose());
  await program.until(/ready/);
  return program;
}

test('a node without a logger prints to stderr, and nothing to stdout', async () => {
  const program = await startShop();
  program.child.kill('SIGUSR2');
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toBe('ready\nstopped\n');
  const line = (key: string) =>
    `chartmesh [ENTITY_HALTED] entity orders/${key} is halted: Error: bank down. Fix the cause, then call retry(key) or run \`chartmesh retry\`. If a retry cannot succeed, see \`chartmesh resolve\` and \`chartmesh retry --event\`.\n`;
  expect(program.stderr).toBe(line('a') + line('b') + line('c'));
});

test('a node keeps running when it logs to a stderr pipe that has been closed', async () => {
  const program = await startShop();
  program.child.stderr?.destroy();
  program.child.kill('SIGUSR2');
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toBe('ready\nstopped\n');
});
