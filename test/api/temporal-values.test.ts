/** Temporal values have no own properties, so whatever compares or shows them must know them. */
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  enqueueActions,
  raise,
  sendTo,
  setup,
  toPromise,
} from 'xstate';
import { describe } from '../../src/api/reports/log.ts';
import { jsonText } from '../../src/cli/terminal/printer.ts';
import { storedErrorParts } from '../../src/codec/error-fields.ts';
import { inspectValue, isEqual } from '../../src/codec/visible.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { nextCronTime, type StepArgs, sequence, step } from '../../src/machine.ts';
import { shown } from '../../src/redaction/redaction.ts';
import { rooms } from '../../src/rooms/index.ts';
import { readsDate } from '../../src/system/reads-date.ts';
import { keyOf } from '../../src/testing/explore/core/keys.ts';
import { createSimulation, createTestCluster } from '../../src/testing/index.ts';
import { jsonOf } from '../../src/web/views/json-tree.ts';

const DAY = Temporal.PlainDate.from('2027-02-28');
const NEXT_DAY = Temporal.PlainDate.from('2027-03-01');
const HOUR = Temporal.Duration.from({ hours: 1 });

async function start() {
  const sim = createSimulation({ seed: 1, nodes: 2, store: {} });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  return { sim, cluster: sim.node('n1').cluster, other: sim.node('n2').cluster };
}

const box = createMachine({
  types: {} as {
    context: { value: unknown };
    input: { value: unknown };
    events: { type: 'put'; value: unknown };
  },
  context: ({ input }) => input,
  on: { put: { actions: assign({ value: ({ event }) => event.value }) } },
});
const boxKind = defineKind({ name: 'boxes', machine: box });

test('a repeated `create` of an entity or a room is refused if only a date of its input differs', async () => {
  const { sim, cluster } = await start();
  const served = [
    entities(cluster, boxKind, { store: sim.store }),
    rooms(cluster, { name: 'rooms', machine: box }),
  ];
  await sim.advance(1_000);
  for (const boxes of served) {
    const create = (value: unknown) => sim.settle<unknown>(boxes.create('a', { value }));
    await create(DAY);
    await create(Temporal.PlainDate.from('2027-02-28'));
    await expect(create(NEXT_DAY)).rejects.toMatchObject({ reason: 'exists' });
  }
});

test.each<[string, (value: object) => unknown]>([
  ['itself', (value) => value],
  ['a field', (value) => ({ list: [value] })],
  ['a set', (value) => new Set([1, value])],
  ['the key of a map', (value) => new Map([[value, 1]])],
  ['a cause', (value) => new Error('late', { cause: value })],
])('comparisons and `explore` tell two dates apart as %s', (_, around) => {
  const same = Temporal.PlainDate.from('2027-02-28');
  for (const areEqual of [isEqual, (a: unknown, b: unknown) => keyOf(a) === keyOf(b)])
    expect([same, NEXT_DAY].map((day) => areEqual(around(DAY), around(day)))).toEqual([
      true,
      false,
    ]);
});

test('operators and pages see the ISO string of a Temporal value', () => {
  const value = { due: DAY, waits: [HOUR] };
  const json = '{"due":"2027-02-28","waits":["PT1H"]}';
  expect(JSON.stringify(shown(value, () => false))).toBe(json);
  expect([jsonText(value), jsonOf(value)]).toEqual([json, json]);
  expect(inspectValue(value, { breakLength: 100 })).toBe(
    '{ due: Temporal.PlainDate 2027-02-28, waits: [ Temporal.Duration PT1H ] }',
  );
});

test.each<[string, (nowMs: number) => unknown]>([
  ['a duration', () => HOUR],
  ['an instant', (ms) => Temporal.Instant.fromEpochMilliseconds(ms).add(HOUR)],
  ['a zoned time', (ms) => new Temporal.ZonedDateTime(BigInt(ms) * 1_000_000n, '+02:00').add(HOUR)],
  ['a date', (ms) => new Date(ms + 3_600_000)],
])('a sleep, and a delay of an entity, a room or an actor, waits for %s', async (_, delayOf) => {
  const { sim, cluster } = await start();
  const delay = delayOf(Math.round(sim.clock.wallNow())) as number;
  const machine = setup({ delays: { later: delay } }).createMachine({
    initial: 'wait',
    states: { wait: { after: { later: 'done' } }, done: {} },
  });
  const job = sequence()
    .sleep('wait', () => delay)
    .done();
  const { store } = sim;
  const timers = entities(cluster, defineKind({ name: 'timers', machine }), { store });
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine: job }), { store });
  const live = rooms(cluster, { name: 'rooms', machine, forgetAfterMs: 7_200_000 });
  cluster.actors.behaviors.register('timer', machine);
  await sim.advance(1_000);
  const created = [timers.create('a'), jobs.create('a'), live.create('a')] as const;
  const refs = await sim.settle(Promise.all([...created, cluster.actors.spawn('timer')]));
  const states = async () =>
    (await sim.settle(Promise.all(refs.map((ref) => ref.snapshot())))).map((s) => Object(s).value);
  await sim.advance(3_580_000);
  expect(await states()).toEqual(['wait', 'wait', 'wait', 'wait']);
  await sim.advance(40_000);
  expect(await states()).toEqual(['done', 'done', 'done', 'done']);
});

const MINUTE = Object(Temporal.Duration.from({ minutes: 1 }));
const RING = { type: 'ring' };

test.each<[string, unknown]>([
  ['`raise`', raise(RING, { delay: MINUTE })],
  ['`sendTo`, from a function', sendTo(({ self }) => self, RING, { delay: () => MINUTE })],
  ['an enqueued `raise`', enqueueActions(({ enqueue }) => enqueue.raise(RING, { delay: MINUTE }))],
])('a room and an entity wait for a duration that is the inline delay of %s', async (_, entry) => {
  const { sim, cluster } = await start();
  const machine = createMachine({
    initial: 'waiting',
    states: { waiting: { entry: Object(entry), on: { ring: 'rung' } }, rung: {} },
  });
  const all = await sim.settle(
    Promise.all([
      rooms(cluster, { name: 'bells', machine }).create('a'),
      entities(cluster, defineKind({ name: 'alarms', machine }), { store: sim.store }).create('a'),
    ]),
  );
  const values = () =>
    sim.settle(Promise.all(all.map(async (one) => (await one.snapshot())?.value)));
  await sim.advance(55_000);
  expect(await values()).toEqual(['waiting', 'waiting']);
  await sim.advance(10_000);
  expect(await values()).toEqual(['rung', 'rung']);
});

test.each([['2027-04-01T00:00Z'], ['PT1H'], [{ hours: 1 }], [new Date(Number.NaN)]])(
  'a room refuses the delay %j, instead of firing it at once',
  async (delay) => {
    const { sim, cluster } = await start();
    const machine = setup({ delays: { later: () => delay as never } }).createMachine({
      initial: 'wait',
      states: { wait: { after: { later: 'done' } }, done: {} },
    });
    const created = rooms(cluster, { name: 'rooms', machine }).create('a');
    const { cause } = await sim.settle(created.then(() => ({}), Object));
    expect(cause.message).toContain(
      "the delay 'later' must be a number of milliseconds, a Duration",
    );
  },
);

test('in a room, the delay `false` means no delay', async () => {
  const { sim, cluster } = await start();
  const entry = raise(RING, { delay: () => false as never });
  const states = { waiting: { entry: Object(entry), on: { ring: 'rung' } }, rung: {} };
  const machine = createMachine({ initial: 'waiting', states });
  const room = await sim.settle(rooms(cluster, { name: 'bells', machine }).create('a'));
  expect((await sim.settle(room.snapshot()))?.value).toBe('rung');
});

test('a duration with months is refused as a sleep and as a delay', async () => {
  const month = Temporal.Duration.from({ months: 1 });
  const problem = 'a Temporal.Duration with years or months, which have no fixed length';
  expect(() => sequence().sleep('wait', month)).toThrow(problem);
  expect(() => sequence().sleep('wait', Temporal.Duration.from({ weeks: 1 }))).not.toThrow();
  const { sim, cluster } = await start();
  const machine = setup({ delays: { later: () => Object(month) } }).createMachine({
    initial: 'wait',
    states: { wait: { after: { later: 'done' } }, done: {} },
  });
  const live = rooms(cluster, { name: 'rooms', machine });
  await sim.advance(1_000);
  const { cause } = await sim.settle(live.create('a').then(() => ({}), Object));
  expect(cause.message).toContain(problem);
});

test('an option in milliseconds refuses a duration, and names the conversion', async () => {
  const { sim, cluster } = await start();
  const ms: number = Object(HOUR);
  const calls = [
    () => step(async () => {}, { timeoutMs: ms }),
    () => defineKind({ name: 'boxes', machine: box, forgetAfterMs: ms }),
    () => rooms(cluster, { name: 'rooms', machine: box, forgetAfterMs: ms }),
    () => cluster.actors.service('any').ask('any', 1, { timeoutMs: ms }),
    () => entities(cluster, boxKind, { store: sim.store }).get('a').snapshot({ timeoutMs: ms }),
    () =>
      createTestCluster().start({
        host: '127.0.0.1',
        port: 0,
        nodeName: 'a',
        heartbeatIntervalMs: ms,
      }),
  ];
  for (const call of calls)
    await expect(async () => call(), String(call)).rejects.toThrow(".total('milliseconds')");
});

test('`nextCronTime` takes an instant or a zoned time', () => {
  const after = Temporal.ZonedDateTime.from('2027-03-27T12:00[Asia/Tokyo]');
  for (const time of [after, after.toInstant()])
    expect(nextCronTime('0 6 * * *', 'UTC', time)).toBe(Date.parse('2027-03-27T06:00Z'));
});

test.each([
  [HOUR, 1, false],
  ['3600', 3, true],
  [Number.NaN, 3, true],
  [Temporal.Duration.from({ months: 1 }), 3, true],
  [undefined, 3, false],
])(
  'with a retryAfterMs of %s, a step makes %i attempts in a minute',
  async (retryAfterMs, count, isReported) => {
    const { sim, cluster } = await start();
    const lines: string[] = [];
    cluster.events$.subscribe((event) => {
      if (event.type === 'step.failed') lines.push(describe(event));
    });
    const send = () => Promise.reject(Object.assign(new Error('status 429'), { retryAfterMs }));
    const machine = sequence().step('send', send, { retries: 2 }).done();
    const jobs = entities(cluster, defineKind({ name: 'jobs', machine }), { store: sim.store });
    await sim.settle(jobs.create('a'));
    await sim.advance(60_000);
    const reported = lines.map((line) => line.includes('Its retryAfterMs is ignored'));
    expect(reported).toEqual(new Array(count).fill(isReported));
  },
);

test('in plain XState, the next attempt of a step gets a checkpoint with a Temporal value', async () => {
  const logic = step(
    async ({ progress, report }: StepArgs<unknown, { days: Set<object> }>) => {
      if (progress) return String([...progress.days]);
      report({ days: new Set([DAY]) });
      throw new Error('again');
    },
    { minDelayMs: 0, retries: 1 },
  );
  expect(await toPromise(createActor(logic, { input: {} }).start())).toBe('2027-02-28');
});

test('a function that reads `Temporal.Now` counts as one that reads the date', () => {
  expect([() => Temporal.Now.plainDateISO(), () => DAY.day].map(readsDate)).toEqual([true, false]);
});

test('an object that only claims to be a Temporal value is refused', async () => {
  const { cluster } = await start();
  const fake = Object.create({ [Symbol.toStringTag]: 'Temporal.Instant' });
  expect(() => cluster.topic('news').publish(fake)).toThrow('The message cannot be sent');
});

test('a runtime without Temporal fails only the call or the entity that has such a value', async () => {
  const { sim, cluster, other } = await start();
  const methods = { echo: (value: unknown) => value };
  await sim.settle(other.actors.serve('echo', methods));
  await sim.settle(entities(other, boxKind, { store: sim.store }).create('a', { value: DAY }));
  const echo = cluster.actors.service<typeof methods>('echo');
  await sim.settle(echo.waitFor('echo'));
  // A call is encoded at once, and decoded after the global has gone.
  const calls = [1, [Buffer.of(1), DAY], 3].map((value) => echo.ask('echo', value).catch(Object));
  vi.stubGlobal('Temporal', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  const cause = { message: expect.stringContaining('this runtime has no Temporal') };
  expect(await sim.settle(Promise.all(calls))).toMatchObject([
    1,
    { reason: 'not_serializable', delivered: 'no', cause },
    3,
  ]);
  await sim.settle(other.stop());
  const read = entities(cluster, boxKind, { store: sim.store }).get('a').snapshot();
  await expect(sim.settle(read)).rejects.toMatchObject({ reason: 'unreadable' });
});

test('the Temporal field of an error is not stored, so that a rollback can read the entity and its history', async () => {
  const { sim, cluster } = await start();
  const error = Object.assign(new Error('slow down'), { status: 429, resetIn: HOUR });
  const refuse = step(() => Promise.reject(error), { retries: 0 });
  const keep = assign({ error: ({ event }) => Object(event).error });
  const machine = createMachine(
    { context: { error: null }, invoke: { id: 'call', src: 'refuse', onError: { actions: keep } } },
    { actors: { refuse } },
  );
  const kind = defineKind({ name: 'calls', machine, history: { keepMs: 60_000 } });
  const calls = entities(cluster, kind, { store: sim.store });
  const call = await sim.settle(calls.create('a'));
  await sim.advance(1_000);
  expect(storedErrorParts(error, null)).toEqual([{ status: 429 }, undefined, ['resetIn']]);
  const history = inspectValue(await sim.settle(call.history()), { depth: 9 });
  expect([history.includes('429'), history.includes('Temporal')]).toEqual([true, false]);
});
