import { expect, onTestFinished, test } from 'vitest';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { createSimulation, explore } from '../../../src/testing/index.ts';
import { ALWAYS, Printer } from './failed-runs.fixtures.ts';

test('`retry` with `failed: true` applies only once if the owner dies after storing it', async () => {
  const printer = new Printer();
  let owner = '';
  const kindOn = (name: string) => {
    const print: Printer['print'] = (args) => {
      owner ||= name;
      return printer.print(args);
    };
    return defineKind({ name: 'jobs', machine: sequence().step('print', print, ALWAYS).done() });
  };
  const onStart = ({ name, cluster }: { name: string; cluster: Parameters<typeof entities>[0] }) =>
    void entities(cluster, kindOn(name));
  const sim = createSimulation({ seed: 1, nodes: 2, onStart });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(5_000);
  const jobsOn = (node: string) =>
    entities<ReturnType<typeof kindOn>>(sim.node(node).cluster, { name: 'jobs' });
  await sim.settle(jobsOn('n1').create('j'));
  await sim.advance(1_000);
  sim.store.loseReply(owner);
  const retrying = jobsOn(owner === 'n1' ? 'n2' : 'n1').retry('j', {
    failed: true,
    timeoutMs: 60_000,
  });
  await sim.advance(50);
  sim.kill(owner);
  expect(await sim.settle(retrying)).toBe(true);
  await sim.advance(30_000);
  // The second attempt was stored, and never started.
  expect(printer.calls).toEqual(['#1 1', '#1 3']);
});

test('under all explored faults, `retry` with `failed: true` never calls the step with a second idempotency key', async () => {
  const machine = sequence().step('print', new Printer().print, ALWAYS).done();
  const kind = defineKind({ name: 'jobs', machine });
  let hasRetried = false;
  await explore(
    {
      kinds: [kind],
      world: () => ({ keys: [] as string[] }),
      steps: {
        print: ({ key }, { world }) => {
          world.keys.push(key);
          throw new Error('out of paper');
        },
      },
      start: async ({ of, may }) => {
        await of(kind).create('j');
        may('an operator retries', async () => {
          if (await of(kind).retry('j', { failed: true })) hasRetried = true;
        });
      },
      always: { 'one key': ({ world }) => new Set(world.keys).size <= 1 },
    },
    { faults: 2 },
  );
  expect(hasRetried).toBe(true);
});
