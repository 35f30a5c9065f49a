/**
 * The trace of a job: its creation time, its cancellation and its failed steps, as operators' tools
 * get them from a node.
 */
import { expect, test } from 'vitest';
import { JobTracer } from '../../../src/durable/executor/logic/job-tracer.ts';
import { RecordForm } from '../../../src/durable/executor/record-form.ts';
import { type AnyKind, defineKind, migrateAll } from '../../../src/durable/index.ts';
import { NOTHING_FOREIGN } from '../../../src/durable/record/envelope.ts';
import { type JobTrace, UNKNOWN_TRACE } from '../../../src/inventory/job-trace.ts';
import { type StepArgs, sequence } from '../../../src/machine.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { isSecretName } from '../../../src/redaction/redaction.ts';
import { KindNode } from '../entities/kind-node.ts';

const QUICK = { minDelayMs: 10, maxDelayMs: 10 };
const HOURLY = { minDelayMs: 3_600_000, maxDelayMs: 3_600_000 };
const DATE = 1_800_000_000_000;

async function started(machine: AnyKind['machine'], input: object = {}) {
  const kind = defineKind({ name: 'jobs', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'j', input);
  const trace = async () => {
    const reader = new InventoryReader(site.sim.node('n1').cluster);
    return (await site.sim.settle(reader.show({ machine: 'entity:jobs', key: 'j' })))?.trace;
  };
  return { site, kind, trace, jobs: () => site.of(kind) };
}

const failsUntil =
  (success: number) =>
  ({ attempt }: StepArgs<unknown>) => {
    if (attempt < success) throw new TypeError(`no luck in attempt ${attempt}`);
  };
const jobOf = (run: (args: StepArgs<unknown>) => unknown, options: object) =>
  sequence().step('send', run, options).done();

test('a finished job keeps the attempts, key and last error of each step that has failed', async () => {
  const machine = sequence()
    .step('render', () => {})
    .step('send', failsUntil(8), QUICK)
    .done();
  const { site, kind, trace } = await started(machine);
  await site.crash();
  expect(await trace()).toEqual({
    createdAt: expect.any(Number),
    cancel: null,
    earlier: 0,
    steps: [
      {
        name: 'send',
        key: expect.stringMatching(/^jobs\/j\/.{8}#2$/),
        attempts: 8,
        failedAttempt: 7,
        failedAt: expect.any(Number),
        error: 'TypeError: no luck in attempt 7',
        frame: expect.stringMatching(/trace\.test\.ts:\d+:\d+/),
      },
    ],
  });
  expect(JSON.stringify(await site.snapshot(kind, 'j'))).not.toMatch(/luck|createdAt/);
});

test('the trace counts an attempt that halts the job, and keeps counting after a migration and retries', async () => {
  const machine = jobOf(failsUntil(3), { retries: 0 });
  const { site, jobs, trace } = await started(machine);
  expect((await trace())?.steps).toMatchObject([{ attempts: 1, failedAttempt: 1 }]);
  const next = defineKind({ name: 'jobs', machine, version: 2, migrate: { 1: {} } });
  site.kinds = [next];
  await site.crash();
  expect(await site.run(migrateAll(next, { store: site.sim.store }))).toMatchObject({
    migrated: 1,
  });
  expect((await trace())?.steps).toMatchObject([{ attempts: 1 }]);
  await site.run(jobs().retry('j'));
  expect((await trace())?.steps).toMatchObject([{ attempts: 2, failedAttempt: 2 }]);
  await site.run(jobs().retry('j'));
  expect((await trace())?.steps).toMatchObject([{ attempts: 3, failedAttempt: 2 }]);
});

test('a resolved halt stays in the trace', async () => {
  const { site, jobs, trace } = await started(jobOf(failsUntil(2), { atMostOnce: true }));
  await site.run(jobs().resolve('j', 'send', { output: undefined }));
  expect((await trace())?.steps).toMatchObject([{ error: 'TypeError: no luck in attempt 1' }]);
});

test('the trace counts an attempt that a crash has interrupted, without a stack frame', async () => {
  const hangsOnce = ({ attempt }: StepArgs<unknown>) => attempt > 1 || new Promise(() => {});
  const { site, trace } = await started(jobOf(hangsOnce, {}));
  await site.crash();
  await site.sim.advance(30_000);
  expect((await trace())?.steps).toMatchObject([
    { attempts: 2, error: expect.stringContaining('was interrupted'), frame: null },
  ]);
});

test('retry with failed continues the trace, and a new run starts an empty one', async () => {
  let success = 2;
  const send = (args: StepArgs<unknown>) => failsUntil(success)(args);
  const { site, kind, jobs, trace } = await started(jobOf(send, { retries: 0, mayFail: 'always' }));
  const first = await trace();
  await site.run(jobs().retry('j', { failed: true }));
  expect(await trace()).toMatchObject({ createdAt: first?.createdAt, steps: [{ attempts: 2 }] });
  success = 1;
  await site.create(kind, 'j', {}, { ifExists: 'replaceFinished' });
  expect(await trace()).toMatchObject({ steps: [] });
  expect((await trace())?.createdAt).toBeGreaterThan(first?.createdAt ?? 0);
});

test('the trace names the sender of the first `cancel`, unless a later `cancel` ends the job', async () => {
  const { site, jobs, trace } = await started(jobOf(failsUntil(9), HOURLY));
  const senders = [];
  for (const [by, abort] of Object.entries({ ada: false, bob: false, cy: true, dan: true })) {
    await site.run(jobs().deliver('j', { type: 'cancel', abort }, { by }));
    senders.push((await trace())?.cancel?.by);
  }
  expect(senders).toEqual(['ada', 'ada', 'cy', 'cy']);
});

test('the trace keeps the last five failed steps, and counts the earlier ones', async () => {
  const machine = sequence()
    .each('send', () => [1, 2, 3, 4, 5, 6, 7], failsUntil(2), QUICK)
    .done();
  const { steps = [], earlier } = (await (await started(machine)).trace()) ?? {};
  expect([steps.map(({ key }) => key.slice(-2)).join(''), earlier]).toEqual(['#3#4#5#6#7', 2]);
});

test("a long secret from a step's input is hidden in the traced error before the error is truncated", async () => {
  const send = ({ input, attempt }: StepArgs<{ token: string }>) => {
    if (attempt === 1) throw new Error(`${input.token} is refused for ada@example.com`);
  };
  const machine = sequence()
    .each('send', () => [{ token: 'abc'.repeat(700) }], send, QUICK)
    .done();
  const { trace } = await started(machine);
  expect((await trace())?.steps[0]?.error).toBe('Error: [hidden] is refused for [hidden]');
});

function tracedError(message: string, secrets: readonly string[]) {
  const tracer = new JobTracer(UNKNOWN_TRACE, isSecretName);
  tracer.failed({ step: 'send', key: 'k', attempt: 1, error: new Error(message) }, DATE, secrets);
  return tracer.trace.steps[0]?.error;
}

test('an error that quotes 20,000 secrets is traced in truncated form, with the secrets hidden', () => {
  const secrets = Array.from({ length: 20_000 }, (_, index) => `account-${index}-of-ada`);
  const expected = `Error: ${'[hidden], '.repeat(49)}...`;
  expect(tracedError(secrets.join(', '), secrets)).toBe(expected);
});

test('secrets are hidden before a long message is shortened', () => {
  const secrets = ['a', 'b', 'c', 'd'].map((letter) => letter.repeat(900));
  expect(tracedError(`${secrets.join(' ')} are refused`, secrets)).toBe(
    'Error: [hidden] [hidden] [hidden] [hidden] are refused',
  );
});

function tracedWith(error: unknown) {
  const tracer = new JobTracer(UNKNOWN_TRACE, isSecretName);
  tracer.failed({ step: 'send', key: 'k', attempt: 1, error }, DATE, []);
  return tracer.trace.steps[0];
}

test("the traced stack frame is the first one that is not in Node.js, in node_modules or in the error's message", () => {
  const message = 'remote error\n    at handler (/srv/remote.js:1:1)';
  const frames = [
    'new Promise (<anonymous>)',
    'fetch (node:internal/deps/undici:9:9)',
    'request (C:\\app\\node_modules\\got\\index.js:2:2)',
    'async send (file:///app/mail.js:12:7)',
    'main (file:///app/main.js:3:3)',
  ];
  const stack = [`Error: ${message}`, ...frames].join('\n    at ');
  expect(tracedWith({ message, stack })?.frame).toBe('async send (file:///app/mail.js:12:7)');
});

test('values that are not errors are traced too, even if their getters throw', () => {
  const broken = Object.defineProperty(new Error('503'), 'stack', {
    get: () => {
      throw new Error('no stack');
    },
  });
  expect(['503', undefined, broken].map(tracedWith)).toMatchObject([
    { error: '503', frame: null },
    { error: 'undefined', frame: null },
    { error: 'Error: 503', frame: null },
  ]);
});

/** The bytes that the trace adds to a record. */
function addedBytes(jobTrace: JobTrace): number {
  const form = new RecordForm(NOTHING_FOREIGN);
  const record = {
    ...{ life: 'life', at: DATE, counter: 1, root: { status: 'done' } },
    ...{ delays: [], spent: [], effects: [], asks: () => ({ asks: [], spilledUntil: 0 }) },
  };
  const resolver = { locate: () => null, replyTo: () => ({}) };
  const without = form.write(record, resolver).length;
  const bytes = form.write({ ...record, jobTrace }, resolver);
  expect(form.read(bytes).jobTrace).toEqual(jobTrace);
  return bytes.length - without;
}

test('the trace of a job without a failure or a cancel adds 11 bytes to its record', () => {
  expect(addedBytes({ ...UNKNOWN_TRACE, createdAt: DATE })).toBe(11);
});

test.each([1, 30, 60, 5_000])(
  'a trace stays within 2 kB when its strings have %i characters',
  (length) => {
    const tracer = new JobTracer({ ...UNKNOWN_TRACE, createdAt: DATE }, isSecretName);
    const text = '😀'.repeat(length);
    const error = { message: text, stack: `Error\n    at ${text}:1:1` };
    tracer.cancelled(DATE, text);
    for (let index = 0; index < 9; index += 1) {
      tracer.failed({ step: text, key: index + text, attempt: 100_000, error }, DATE, []);
      expect(addedBytes(tracer.trace)).toBeLessThanOrEqual(2_048);
      expect(tracer.trace.steps.at(-1)?.key).toMatch(new RegExp(`^${index}`));
    }
  },
);

test('a secret of the job is hidden in the idempotency key that a trace shows', async () => {
  const machine = jobOf(failsUntil(2), { ...QUICK, key: () => 'welcome-ann@example.com' });
  const { trace } = await started(machine, { email: 'ann@example.com' });
  expect((await trace())?.steps.map(({ key }) => key)).toEqual(['welcome-[hidden]']);
});

test('the trace counts the successful attempt that follows a halt on the first one', async () => {
  const { site, jobs, trace } = await started(jobOf(failsUntil(2), { retries: 0 }));
  await site.run(jobs().retry('j'));
  expect((await trace())?.steps).toMatchObject([{ attempts: 2, failedAttempt: 1 }]);
});

test.for([
  ['Ann@Example.com', 'ann@example.com'],
  ['ann@example.com', 'Ann@EXAMPLE.com'],
  ['straße@example.com', 'STRASSE@EXAMPLE.COM'],
  ['İpek@example.com', 'i\u0307pek@example.com'],
])(
  'a trace hides the secret %s in an idempotency key that spells it %s',
  async ([email, spelling]) => {
    const machine = jobOf(failsUntil(2), { ...QUICK, key: () => `İzmir:${spelling}:A` });
    const { trace } = await started(machine, { email });
    expect((await trace())?.steps.map(({ key }) => key)).toEqual(['İzmir:[hidden]:A']);
  },
);
