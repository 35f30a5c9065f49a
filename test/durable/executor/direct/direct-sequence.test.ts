import { expect, onTestFinished, test } from 'vitest';
import type { AnyStateMachine } from 'xstate';
import { defineKind, entities } from '../../../../src/durable/index.ts';
import { fieldsOf } from '../../../../src/fields.ts';
import { now, sequence, step } from '../../../../src/machine.ts';
import { createSimulation, testEntities } from '../../../../src/testing/index.ts';
import { startedActors } from './started-actors.ts';

type Pause = (ms: number) => Promise<void>;

/** Serves the machine on one simulated node. `started` lists the jobs that get actors. */
async function serve(machineOf: (pause: Pause) => AnyStateMachine, options = {}) {
  const started = startedActors();
  const sim = createSimulation({ seed: 1, nodes: 1, store: { latencyMs: { min: 2, max: 2 } } });
  onTestFinished(() => sim.dispose());
  const reads: string[] = [];
  const open = sim.store.open.bind(sim.store);
  sim.store.open = async (...args) => {
    const session = await open(...args);
    const read = session.read.bind(session);
    session.read = (request) => {
      reads.push(request.key);
      return read(request);
    };
    return session;
  };
  sim.start();
  const { cluster, clock } = sim.node('n1');
  const machine = machineOf((ms) => new Promise((done) => clock.setTimeout(done, ms)));
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine, ...options }));
  await sim.settle(jobs.started);
  const create = (key: string) => sim.settle(jobs.create(key, {}));
  const resultOf = (key: string) => sim.settle(jobs.get(key).result());
  return { sim, cluster, jobs, started, reads, create, resultOf };
}

test('jobs that queue, report and retry finish without actors', async () => {
  const { create, resultOf, started } = await serve(
    (pause) =>
      sequence()
        .step('queues', () => pause(100), { concurrency: 1 })
        .step('retries', ({ attempt, report }) => {
          report('half');
          if (attempt === 1) throw new Error('503');
          return attempt;
        })
        .done(({ retries }) => retries),
    { idleMs: 10, history: { keepMs: 60_000 } },
  );
  await create('a');
  await create('b');
  expect(await resultOf('b')).toEqual({ outcome: 'done', value: 2 });
  expect(started).toEqual([]);
});

test('a job that is loaded for its permit reads the store once', async () => {
  const { sim, create, reads, resultOf } = await serve(
    (pause) =>
      sequence()
        .step('send', () => pause(100), { concurrency: 1 })
        .done(),
    { idleMs: 10 },
  );
  await create('a');
  await create('b');
  reads.length = 0;
  await sim.advance(500);
  expect(reads).toEqual(['b']);
  expect(await resultOf('b')).toMatchObject({ outcome: 'done' });
});

const first = sequence().step('first', () => 1);
const plain: AnyStateMachine = first.done();

test.each<[string, AnyStateMachine]>([
  ['a later `sleep`', first.sleep('rest', 1).done()],
  [
    'a later `each`',
    first
      .each(
        'all',
        () => [1],
        () => 2,
      )
      .done(),
  ],
  ['a replaced guard', plain.provide({ guards: { isEmpty: () => false } })],
])('a sequence with %s starts its actors once, at its creation', async (_, machine) => {
  const { create, resultOf, started } = await serve(() => machine);
  await create('a');
  expect(started).toEqual(['jobs/a']);
  await resultOf('a');
  expect(started).toEqual(['jobs/a']);
});

test('`testEntities` runs a job with a faked step without actors', async () => {
  const started = startedActors();
  const kind = defineKind({ name: 'jobs', machine: first.done((data) => data.first) });
  const { of, dispose } = await testEntities({ kinds: [kind], steps: { first: () => 7 } });
  onTestFinished(dispose);
  const job = await of(kind).create('a');
  expect(await job.result()).toEqual({ outcome: 'done', value: 7 });
  expect(started).toEqual([]);
});

test.each([
  ['stays without actors', []],
  ['gets actors during it', ['jobs/a']],
])(
  'an `atMostOnce` step that succeeds in a short outage is kept if its job %s',
  async (_, expected) => {
    let calls = 0;
    const { sim, cluster, jobs, create, resultOf, started } = await serve((pause) =>
      sequence()
        .step('pay', () => pause(500).then(() => ++calls), { atMostOnce: true })
        .step('mail', () => {})
        .done(({ pay }) => pay),
    );
    await create('a');
    await sim.settle(jobs.create('a', {}, { wait: false }));
    sim.store.cut();
    await sim.advance(1_000);
    if (expected.length > 0) cluster.attachInspector(() => {});
    await sim.advance(1_000);
    sim.store.heal();
    expect(await resultOf('a')).toEqual({ outcome: 'done', value: 1 });
    expect([calls, started]).toEqual([1, expected]);
  },
);

test('a last step that succeeds during an outage of ten seconds is not called again', async () => {
  let calls = 0;
  const { sim, jobs, create, resultOf, started } = await serve((pause) =>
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
  expect([calls, started]).toEqual([1, []]);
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
  const { cluster, create, resultOf, started } = await serve((pause) =>
    sequence()
      .step('send', () => pause(100 * ++calls), { concurrency: 1 })
      .done(),
  );
  await create('a');
  await create('b');
  expect(started).toEqual([]);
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

test('`now()` is the simulated time in inputs, steps and the output of a job without actors', async () => {
  const stamp = step(async ({ input }: { input: number }) => [input, now()]);
  const { sim, create, resultOf, started } = await serve(() =>
    sequence()
      .invoke('a', () => now(), stamp)
      .invoke('b', () => now(), stamp)
      .done(({ a, b }) => [...a, ...b, now()]),
  );
  await create('a');
  const { value } = await resultOf('a');
  const agesMs = value.map((at: number) => Math.abs(sim.clock.wallNow() - at));
  expect(agesMs.map((ms: number) => ms < 1_000)).toEqual([true, true, true, true, true]);
  expect(started).toEqual([]);
});

test('`retry` with `now` replaces the planned retry of a job that gets actors during its backoff', async () => {
  const attempts: number[] = [];
  const { sim, cluster, jobs, create, started } = await serve((pause) => {
    const send = ({ attempt }: { attempt: number }) =>
      attempts.push(attempt) === 1 ? Promise.reject(new Error('503')) : pause(3_000);
    return sequence().step('send', send, { minDelayMs: 1_000, maxDelayMs: 1_000 }).done();
  });
  await create('a');
  await sim.advance(100);
  expect(started).toEqual([]);
  cluster.attachInspector(() => {});
  await sim.settle(jobs.retry('a', { now: true }));
  await sim.advance(4_000);
  expect([attempts, started]).toEqual([[1, 2], ['jobs/a']]);
});

test('an output function that changes a result in place causes a warning without actors too', async () => {
  const warnings: string[] = [];
  const { cluster, create, resultOf, started } = await serve(() =>
    sequence()
      .step('rows', () => [1])
      .step('send', () => {})
      .done(({ rows }) => rows.pop()),
  );
  cluster.events$.subscribe((event) => 'error' in event && warnings.push(String(event.error)));
  await create('a');
  await resultOf('a');
  expect(warnings).toEqual([expect.stringContaining('changes the context in place')]);
  expect(started).toEqual([]);
});

test('what a step marks in its input reaches later parts, although its job gets actors meanwhile', async () => {
  const { sim, cluster, create, resultOf } = await serve((pause) =>
    sequence()
      .step('sent', (): string[] => [])
      .step('send', ({ input }) => pause(500).then(() => input.sent.push('ann')))
      .done(({ sent }) => sent),
  );
  await create('a');
  await sim.advance(100);
  cluster.attachInspector(() => {});
  expect(await resultOf('a')).toEqual({ outcome: 'done', value: ['ann'] });
});

test('a call that succeeds after its timeout ends its step, although its job gets actors in between', async () => {
  const { sim, cluster, jobs, create } = await serve((pause) =>
    sequence()
      .step('send', ({ attempt }) => pause(60_400).then(() => attempt))
      .done(({ send }) => send),
  );
  await create('a');
  await sim.advance(60_200);
  cluster.attachInspector(() => {});
  await sim.advance(500);
  const { output } = (await sim.settle(jobs.get('a').snapshot())) ?? {};
  expect(output).toEqual({ outcome: 'done', value: 1 });
});
