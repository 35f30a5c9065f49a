/** `retry(key, { now: true })` ends the backoff of a step, and nothing else. */
import { expect, test } from 'vitest';
import { type AnyKind, defineKind, limits } from '../../../src/durable/index.ts';
import { limit, type StepArgs, sequence, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from '../entities/kind-node.ts';

const HOUR = 3_600_000;
const HOURLY = { minDelayMs: HOUR, maxDelayMs: HOUR };

async function started(machine: AnyKind['machine']) {
  const kind = defineKind({ name: 'jobs', machine, history: { keepMs: 1_000 * HOUR } });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'j');
  const now = (more = {}) => site.run(site.of(kind).retry('j', { now: true, ...more }));
  return { site, kind, now, state: () => site.snapshot(kind, 'j') };
}

async function failing(options: object, error: object = {}) {
  const provider = { isDown: true, keys: [] as string[] };
  const send = ({ key }: StepArgs<unknown>) => {
    provider.keys.push(key);
    if (provider.isDown) throw Object.assign(new Error('503'), error);
  };
  const machine = sequence()
    .step('send', send, { ...HOURLY, ...options })
    .done();
  return { provider, ...(await started(machine)) };
}

test('`retry` with `now: true` runs a step immediately despite `retryAfterMs`, with the same idempotency key', async () => {
  const { site, provider, now, state } = await failing({}, { retryAfterMs: 5 * HOUR });
  await site.crash();
  expect(await now()).toBe(true);
  expect(provider.keys).toHaveLength(2);
  provider.isDown = false;
  expect([await now(), await now()]).toEqual([true, false]);
  expect([(await state()).value, new Set(provider.keys).size]).toEqual(['done', 1]);
});

test('after `retry` with `now: true`, the end of the original backoff starts no further attempt', async () => {
  const { site, provider, now } = await failing({ minDelayMs: 4_000, maxDelayMs: 4_000 });
  await now();
  // The old backoff would end 4 s after the first attempt, and the new one ends after 5.5 s.
  await site.sim.advance(1_500);
  expect(provider.keys).toHaveLength(2);
});

test("attempts that `retry` with `now: true` starts do not use up the step's retries", async () => {
  const { site, provider, now, state } = await failing({
    retries: 2,
    mayFail: 'always',
    minDelayMs: 5_000,
    maxDelayMs: 5_000,
  });
  for (const _ of [1, 2, 3]) await now();
  expect((await state()).steps).toMatchObject([{ status: 'paused', attempt: 4 }]);
  await site.sim.advance(15_000);
  expect([(await state()).value, provider.keys.length]).toEqual(['failed', 6]);
});

test('an attempt that `retry` with `now: true` requests still waits for a paused limit, and survives a crash', async () => {
  const { site, provider, now, state } = await failing({ limit: limit('api', { concurrency: 1 }) });
  const all = () => limits(site.sim.node('n1').cluster);
  await site.run(all().pause('api'));
  expect([await now(), await now()]).toEqual([true, false]);
  await site.crash();
  expect((await state()).steps).toMatchObject([{ status: 'queued', attempt: 1 }]);
  provider.isDown = false;
  await site.run(all().resume('api'));
  await site.sim.advance(10_000);
  expect([(await state()).value, provider.keys.length]).toEqual(['done', 2]);
});

test('`retry` with `now: true` does not shorten a `sleep`', async () => {
  const { now, state } = await started(sequence().sleep('due', HOUR).done());
  expect([await now(), (await state()).value]).toEqual([false, 'due']);
});

test('`retry` with `now: true` resumes a halted job with one attempt, and the history names the caller', async () => {
  const { site, kind, provider, now } = await failing({ retries: 0 });
  provider.isDown = false;
  expect([await now({ by: 'ada' }), provider.keys.length]).toEqual([true, 2]);
  const history = await site.run(site.of(kind).get('j').history({ notes: true }));
  expect(JSON.stringify(history)).toMatch(/"retried".*"by":"ada"/);
});

test.each([
  ['the default timeout', {}],
  ['its own timeout', { timeoutMs: 5_000 }],
])(
  '`retry` with `now: true` is refused while a call that has outlasted %s is still running',
  async (_, options) => {
    const calls: ((error: Error) => void)[] = [];
    const upload = () => new Promise((_, reject) => calls.push(reject));
    const machine = sequence()
      .step('upload', upload, { ...HOURLY, ...options })
      .done();
    const { site, now, state } = await started(machine);
    await site.sim.advance(65_000);
    const before = await state();
    expect(await now({ resetAttempts: true })).toMatchObject({
      reason: 'unexpected',
      delivered: 'no',
      message: expect.stringContaining('the step "upload" has timed out and is still running'),
    });
    expect([await state(), calls.length]).toEqual([before, 1]);
    calls[0]?.(new Error('connection reset'));
    await site.sim.advance(10);
    expect([await now(), calls.length]).toEqual([true, 2]);
  },
);

test('`retry` with `now: true` ends the backoffs of all parallel steps of a machine', async () => {
  const calls: string[] = [];
  const send = step(({ input }: StepArgs<string>) => {
    calls.push(input);
    throw new Error('503');
  }, HOURLY);
  const invoke = ['a', 'b'].map((id) => ({ id, src: 'send', input: id }));
  const { now } = await started(machineWith({ send }, { invoke }));
  await now();
  expect(calls).toEqual(['a', 'b', 'a', 'b']);
});

test.each([
  [{ now: 'yes' }, 'now must be true or false, got "yes"'],
  [{ restart: true }, 'now cannot be combined'],
  [{ outputs: 'use' }, 'now cannot be combined'],
  [{ event: { type: 'cancel' } }, 'now cannot be combined'],
])('`retry` with `now` refuses the options %j, and changes nothing', async (options, text) => {
  const { provider, now } = await failing({});
  const message = expect.stringContaining(text);
  expect(await now(options)).toMatchObject({ name: 'InvalidEntityOptionError', message });
  expect(provider.keys).toHaveLength(1);
});
