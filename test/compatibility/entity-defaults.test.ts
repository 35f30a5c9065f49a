/**
 * The programs for 0.7.0 that are most likely to be broken by today's observation of guards, traces
 * of jobs, handling of waiting steps and creations, and version of croner.
 */
import { expect, test } from 'vitest';
import { resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '0.7.0';

/** `define` is code that declares `machine`. Only n2 and n3 serve it, and none of the nodes runs yet. */
const simulation = (define: string) => `
import { defineKind, entities } from 'chartmesh/durable';
import { limit, sequence, step } from 'chartmesh/machine';
import { createSimulation } from 'chartmesh/testing';
import { and, assign, enqueueActions, not, setup } from 'xstate';
const [ran, on] = [[], {}];
const sleep = (ms) => new Promise((done) => sim.clock.setTimeout(done, ms));
${define}
const onStart = ({ name, cluster }) => {
  if (name !== 'n1') on[name] = entities(cluster, defineKind({ name: 'jobs', machine }));
};
const sim = createSimulation({ seed: 1, nodes: 3, onStart });
const times = (length, call) => sim.settle(Promise.all(Array.from({ length }, (_, n) => call(n))));
async function start(name) {
  sim.start(name);
  await sim.advance(5_000);
}
await start('n1');
`;

/** With 40 guards, only some of the transitions after the first 1,000 are observed. */
const GUARDS = `${simulation(`
const unused = Array.from({ length: 40 }, (_, n) => ['unused' + n, () => false]);
const count = (field) => assign({ [field]: ({ context }) => context[field] + 1 });
let calls = 0;
const machine = setup({
  guards: {
    ...Object.fromEntries(unused),
    divides: ({ event }, { by }) => ((calls += 1), event.n % by === 0),
    promises: () => Promise.resolve(false),
  },
}).createMachine({
  context: { thirds: 0, others: 0, nested: 0 },
  on: {
    tick: [
      { guard: and([{ type: 'divides', params: { by: 3 } }, 'promises']), actions: count('thirds') },
      {
        guard: not('unused0'),
        actions: enqueueActions(({ enqueue, check }) => {
          enqueue(count('others'));
          if (check({ type: 'divides', params: { by: 2 } }))
            enqueue(enqueueActions((inner) => inner.enqueue(count('nested'))));
        }),
      },
    ],
  },
});
const original = machine.implementations.guards.divides;`)}
await start('n2');
const job = await sim.settle(on.n2.create('a'));
for (let round = 0; round < 6; round += 1) await times(200, (n) => job.ask({ type: 'tick', n: round * 200 + n }));
const { context } = await sim.settle(job.snapshot());
const result = [context, calls, machine.implementations.guards.divides === original];
`;

const FROZEN_GUARDS = `${simulation(`
const machine = setup({ guards: Object.freeze({ isOpen: () => true }) }).createMachine({
  initial: 'open',
  states: { open: { on: { close: { guard: 'isOpen', target: 'closed' } } }, closed: {} },
});
Object.freeze(machine.implementations.guards);`)}
await start('n2');
const job = await sim.settle(on.n2.create('a'));
await sim.settle(job.ask({ type: 'close' }));
const result = (await sim.settle(job.snapshot())).value;
`;

const ODD_ERRORS = `${simulation(`
const circular = new Error('circular');
circular.cause = circular;
const thrown = [null, Object.create(null), circular, new Error('half ' + '😀'[0] + '\\0'), new Error('x'.repeat(1e6))];
const call = ({ attempt }) => {
  if (attempt <= thrown.length) throw thrown[attempt - 1];
  return attempt;
};
const machine = sequence().step('call', call, { retries: 5 }).done(({ call }) => call);`)}
await start('n2');
const job = await sim.settle(on.n2.create('a'));
await sim.advance(120_000);
const result = (await sim.settle(job.result())).value;
`;

/** The result of the first step is within a few bytes of the largest that 0.7.0 can store. */
const FULL_JOB = `${simulation(`
const call = ({ attempt, input }) => {
  if (attempt === 1) throw new Error('y'.repeat(400));
  return 'x'.repeat(input.length);
};
const machine = sequence().step('a', call).step('b', () => 1).done(() => 'done');`)}
await start('n2');
const job = await sim.settle(on.n2.create('big', { length: 10_485_590 }));
const result = (await sim.settle(job.result({ timeoutMs: 60_000 }))).value;
`;

/** Each entity has a step in a long backoff, beside one that waits for a permit. */
const BACKOFF_BESIDE_QUEUE = `${simulation(`
const upload = step(({ input }) => (ran.push('upload ' + input), sleep(4_000)), { limit: limit('disk', { concurrency: 1 }) });
const notify = step(({ attempt }) => {
  ran.push('notify');
  if (attempt === 1) throw new Error('busy');
}, { minDelayMs: 600_000, maxDelayMs: 600_000 });
const region = (src) => ({
  initial: 'running',
  states: { running: { invoke: { src, input: ({ context }) => context.n, onDone: 'over' } }, over: { type: 'final' } },
});
const machine = setup({ actors: { upload, notify } }).createMachine({
  context: ({ input }) => input,
  type: 'parallel',
  states: { upload: region('upload'), notify: region('notify') },
});`)}
await start('n2');
for (let n = 0; n < 6; n += 1) {
  await sim.settle(on.n2.create('j' + n, { n }));
  await sim.advance(100);
}
await sim.settle(sim.node('n2').cluster.stop());
await start('n3');
await sim.advance(60_000);
const notified = () => ran.filter((each) => each === 'notify').length;
const result = [ran.filter((each) => each !== 'notify'), notified()];
await sim.advance(800_000);
result.push(notified());
`;

const WAITING_CREATIONS = `${simulation(`
const machine = sequence().step('run', ({ input }) => (ran.push(input.n), sleep(1_000))).done();`)}
const jobs = entities(sim.node('n1').cluster, { name: 'jobs' }, { store: sim.store });
const create = () => jobs.create('a', { n: 1 }, { wait: false, ifExists: 'replaceFinished' });
await times(300, create);
await start('n2');
await sim.advance(5_000);
await sim.settle(create());
await sim.advance(5_000);
const result = ran;
`;

describeRelease(OLD, 'a program with entities, on today’s build and on release', () => {
  test.each([
    [
      'the guards of a large machine are called as often and decide the same in 1,200 transitions',
      GUARDS,
      [{ thirds: 400, others: 800, nested: 400 }, 2_000, true],
    ],
    ['a machine whose guards are frozen takes its transitions', FROZEN_GUARDS, 'closed'],
    ['a step that throws unusual values is retried until it succeeds', ODD_ERRORS, 6],
    [
      'a job with a failed attempt can store a result that is close to the size limit',
      FULL_JOB,
      'done',
    ],
    [
      'after a deploy, queued steps keep their order, and the backoffs beside them do not end early',
      BACKOFF_BESIDE_QUEUE,
      // The stop interrupts the first upload, which then runs again.
      [[0, 0, 1, 2, 3, 4, 5].map((n) => `upload ${n}`), 6, 12],
    ],
    [
      '300 waiting creations with `replaceFinished` run a long job once, and a later one runs it again',
      WAITING_CREATIONS,
      [1, 1],
    ],
  ])('%s', (_, program, expected) => {
    expect(resultsOf(OLD, program)).toEqual([expected, expected]);
  });

  test('cron patterns match at the same times, also when daylight saving time starts or ends', () => {
    const cases = [
      ['30 2,14 * * *', 'Europe/Prague', '2027-03-27T20:00', ['03-28T01:00', '03-28T12:30']],
      ['30 2,14 * * *', 'Europe/Prague', '2027-10-30T20:00', ['10-31T00:30', '10-31T13:30']],
      ['30 * * * *', 'America/New_York', '2027-11-07T05:00', ['11-07T05:30', '11-07T06:30']],
      ['@daily', 'America/Santiago', '2027-09-04T12:00', ['09-05T04:00', '09-06T03:00']],
      ['15 2 * * *', 'Australia/Lord_Howe', '2027-10-02T00:00', ['10-02T15:30', '10-03T15:15']],
      ['0 0 L * *', 'UTC', '2028-02-01T00:00', ['02-29T00:00', '03-31T00:00']],
      ['0 9 * * FRI#2', 'UTC', '2027-01-01T00:00', ['01-08T09:00', '02-12T09:00']],
    ] as const;
    const program = `
      import { nextCronTime } from 'chartmesh/machine';
      const result = ${JSON.stringify(cases)}.map(([pattern, zone, after]) => {
        const first = nextCronTime(pattern, zone, new Date(after + 'Z'));
        return [first, nextCronTime(pattern, zone, first)].map((at) => new Date(at).toISOString().slice(5, 16));
      });`;
    const expected = cases.map(([, , , times]) => times);
    expect(resultsOf(OLD, program)).toEqual([expected, expected]);
  });
});
