/** An attempt that ends without a stored result is reported once. */
import { expect, onTestFinished, test } from 'vitest';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { limit, type StepOptions, sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const hang = () => new Promise<void>(() => {});

async function start(options: StepOptions = {}, work = hang) {
  const keys: string[] = [];
  const reports: string[] = [];
  const errors: unknown[] = [];
  const send = ({ key }: { key: string }) => {
    keys.push(key);
    return work();
  };
  const machine = sequence()
    .step('send', send, { timeoutMs: 3_600_000, ...options })
    .done();
  const kind = defineKind({ name: 'mails', machine });
  const sim = createSimulation({
    seed: 1,
    nodes: 1,
    onStart: ({ cluster }) => {
      entities(cluster, kind);
      cluster.events$.subscribe((event) => {
        const { code = event.type, entity, error } = fieldsOf(event);
        if (fieldsOf(error).reason !== 'interrupted') return;
        reports.push(`${code} ${entity} ${fieldsOf(error).attempt}`);
        errors.push(error);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  const mails = () => entities<typeof kind>(sim.node('n1').cluster, { name: 'mails' });
  await sim.settle(mails().create('a'));
  await sim.advance(1_000);
  const crash = async () => {
    sim.kill('n1', { power: false });
    sim.start('n1');
    await sim.advance(30_000);
  };
  return { sim, mails, keys, reports, errors, crash };
}

test('after a crash, the running step is reported as interrupted with its idempotency key, and a queued step is not', async () => {
  const { sim, mails, keys, reports, errors, crash } = await start({
    limit: limit('smtp', { concurrency: 1 }),
  });
  await sim.settle(mails().create('queued'));
  await crash();
  expect(reports).toEqual(['STEP_FAILED_INTERRUPTED mails/a 1']);
  expect(errors).toMatchObject([
    { key: keys[0], hint: expect.stringMatching(/database outage.*leaseMs/) },
  ]);
});

test('each crash is reported once, and only a report that comes with a backoff suggests a `perNode` limit', async () => {
  const { sim, mails, reports, errors, crash } = await start();
  // An interrupted step backs off only if another step may have caused the crashes.
  await sim.settle(mails().create('b'));
  await sim.advance(1_000);
  for (let crashes = 0; crashes < 3; crashes += 1) await crash();
  expect(reports.filter((line) => line.includes('mails/a'))).toEqual([
    'STEP_FAILED_INTERRUPTED mails/a 1',
    'STEP_FAILED_INTERRUPTED mails/a 2',
    'step.failed mails/a 3',
  ]);
  const advising = reports.filter((_, at) => `${fieldsOf(errors[at]).cause}`.includes('perNode'));
  expect(advising.sort()).toEqual(['step.failed mails/a 3', 'step.failed mails/b 3']);
});

test('a step that runs again because of a database outage is reported as interrupted', async () => {
  const { sim, keys, reports } = await start();
  sim.store.cut();
  await sim.advance(30_000);
  sim.store.heal();
  await sim.advance(60_000);
  expect([keys.length, reports]).toEqual([2, ['STEP_FAILED_INTERRUPTED mails/a 1']]);
});

test('the `retry` of a halted job is not reported as an interruption', async () => {
  const { sim, mails, keys, reports } = await start({ retries: 0 }, () =>
    Promise.reject(new Error('503')),
  );
  await sim.settle(
    mails()
      .retry('a')
      .catch(() => {}),
  );
  await sim.advance(1_000);
  expect([keys.length, reports]).toEqual([2, []]);
});
