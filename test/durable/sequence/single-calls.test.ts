/** A job calls each of the application's functions only once, and under the job's clock. */
import { expect, onTestFinished, test } from 'vitest';
import type { AnyStateMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { now, sequence, step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

type Pause = (ms: number) => Promise<void>;

/** Serves the machine on one simulated node. */
async function serve(machineOf: (pause: Pause) => AnyStateMachine) {
  const sim = createSimulation({ seed: 1, nodes: 1, store: { latencyMs: { min: 2, max: 2 } } });
  onTestFinished(() => sim.dispose());
  sim.start();
  const { cluster, clock } = sim.node('n1');
  const machine = machineOf((ms) => new Promise((done) => clock.setTimeout(done, ms)));
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine }));
  await sim.settle(jobs.started);
  const create = (key: string) => sim.settle(jobs.create(key, {}));
  const resultOf = (key: string) => sim.settle(jobs.get(key).result());
  return { sim, cluster, jobs, create, resultOf };
}

const first = sequence().step('first', () => 1);

test('a last step that succeeds during an outage of ten seconds is not called again', async () => {
  let calls = 0;
  const { sim, jobs, create, resultOf } = await serve((pause) =>
    sequence()
      .step('pay', () => pause(500 * ++calls))
      .done(),
  );
  await create('a');
  await sim.settle(jobs.create('a', {}, { wait: false }));
  sim.store.cut();
  await sim.advance(10_000);
  sim.store.heal();
  expect(await resultOf('a')).toMatchObject({ outcome: 'done' });
  expect(calls).toBe(1);
});

test.each(['input', 'key', 'priority', 'output'])(
  'a function for the %s that throws is called once, and halts the job with its error',
  async (thrower) => {
    let calls = 0;
    const given =
      <T>(name: string, value: T) =>
      () => {
        if (name === thrower && ++calls === 1) throw new Error('only at first');
        return value;
      };
    const options = { concurrency: 1, key: given('key', 'k'), priority: given('priority', 1) };
    const { sim, jobs, create } = await serve(() =>
      first
        .invoke(
          'second',
          given('input', 1),
          step(async () => {}, options),
        )
        .done(given('output', 1)),
    );
    await create('a');
    await sim.advance(100);
    expect((await sim.settle(jobs.get('a').snapshot()))?.halted).toContain('only at first');
    expect(calls).toBe(1);
  },
);

test('an inspector sees the running and the queued job, which continue without another call', async () => {
  const seen = new Set<string>();
  let calls = 0;
  const { cluster, create, resultOf } = await serve((pause) =>
    sequence()
      .step('send', () => pause(100 * ++calls), { concurrency: 1 })
      .done(),
  );
  await create('a');
  await create('b');
  cluster.attachInspector((event) => {
    const { id } = fieldsOf(event.actorRef);
    if (event.type === '@xstate.snapshot' && String(id).includes('jobs/'))
      seen.add(`${id} ${fieldsOf(event.snapshot).value}`);
  });
  expect([...seen]).toEqual(['jobs/a send', 'jobs/b send']);
  await resultOf('b');
  expect([...seen].slice(2)).toEqual(['jobs/a done', 'jobs/b done']);
  expect(calls).toBe(2);
});

test('`now()` is the simulated time in inputs, steps and the output of a job', async () => {
  const stamp = step(async ({ input }: { input: number }) => [input, now()]);
  const { sim, create, resultOf } = await serve(() =>
    sequence()
      .invoke('a', () => now(), stamp)
      .invoke('b', () => now(), stamp)
      .done(({ a, b }) => [...a, ...b, now()]),
  );
  await create('a');
  const { value } = await resultOf('a');
  const agesMs = value.map((at: number) => Math.abs(sim.clock.wallNow() - at));
  expect(agesMs.map((ms: number) => ms < 1_000)).toEqual([true, true, true, true, true]);
});
