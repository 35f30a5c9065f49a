import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createActor, createMachine, fromPromise, toPromise, waitFor } from 'xstate';
import { type AnyKind, defineKind } from '../../../src/durable/index.ts';
import { limit, runEntity, type StepArgs, sequence, step } from '../../../src/machine.ts';
import { testEntities } from '../../../src/testing/index.ts';
import { KindNode } from '../entities/kind-node.ts';

const nothing = () => {};
const refuse = () => Promise.reject(Object.assign(new Error('declined'), { retryable: false }));
const failOnce = ({ attempt }: StepArgs<unknown>) =>
  attempt === 1 ? Promise.reject(new Error('503')) : 'ok';
const LATER = { minDelayMs: 10_000, maxDelayMs: 10_000 };

async function created(machine: AnyKind['machine'], input?: object, ...others: AnyKind[]) {
  const kind = defineKind({ name: 'jobs', machine, requireNames: true });
  const site = await KindNode.start([kind, ...others]);
  const creation = await site.create(kind, 'j', input);
  const cancel = (key = 'j') => site.ask(kind, key, 'cancel');
  return {
    site,
    kind,
    creation,
    cancel,
    jobs: site.of(kind),
    state: (key = 'j') => site.snapshot(kind, key),
  };
}

test('results are passed on, and a crash repeats no finished part', async () => {
  const keys: string[] = [];
  const { site, state } = await created(
    sequence<{ n: number }>()
      .step('list', ({ input, key }) => (keys.push(key) ? [input.n, input.n, 5] : []))
      .sleep('rest', ({ n }) => n * 1_000)
      .each(
        'twice',
        ({ list }) => list,
        ({ input, key }) => keys.push(key) && input * 2,
      )
      .invoke(
        'count',
        ({ twice }) => twice,
        step<number, number[]>(async ({ input }) => input.length),
      )
      .done(({ twice, count }) => ({ twice, count })),
    { n: 8 },
  );
  await site.crash();
  expect(await state()).toMatchObject({
    value: 'rest',
    context: { input: { n: 8 }, results: { list: [8, 8, 5] }, each: null, end: null },
  });
  await site.sim.advance(8_000);
  expect((await state()).output).toEqual({
    outcome: 'done',
    value: { twice: [16, 16, 10], count: 3 },
  });
  expect([keys.length, new Set(keys).size, site.troubles]).toEqual([4, 4, []]);
});

test.for([
  [null, 'ended'],
  [undefined, 'ended'],
  [false, 'ended'],
  [0, 'done'],
  ['', 'done'],
])('`endUnless` after a result of %j gives the outcome %s', async ([value, outcome]) => {
  const machine = sequence()
    .step('found', () => value)
    .endUnless('found')
    .done();
  expect(await toPromise(createActor(machine).start())).toMatchObject({ outcome });
});

test('a snapshot of plain XState continues after JSON has dropped its undefined results', async () => {
  const machineWith = (last: () => Promise<number>) =>
    sequence()
      .step('first', nothing)
      .step('last', last)
      .done((data) => [data.first, data.last]);
  const actor = createActor(machineWith(() => new Promise(nothing))).start();
  await waitFor(actor, ({ value }) => value === 'last');
  const snapshot = JSON.parse(JSON.stringify(actor.getPersistedSnapshot()));
  actor.stop();
  const restored = createActor(
    machineWith(async () => 2),
    { snapshot },
  ).start();
  expect(await toPromise(restored)).toEqual({ outcome: 'done', value: [undefined, 2] });
});

describe('a failure in a sequence', () => {
  test('halts the entity, until an operator resolves it', async () => {
    const { site, jobs, state } = await created(
      sequence().step('pay', refuse).step('ship', refuse).done(),
    );
    expect(await state()).toMatchObject({ value: 'pay', halted: 'declined' });
    await site.run(jobs.resolve('j', 'pay', { output: 'by hand' }));
    await site.run(jobs.resolve('j', 'ship', { error: 'no stock' }));
    expect(await state()).toMatchObject({
      context: { results: { pay: 'by hand' } },
      output: { outcome: 'failed', step: 'ship', error: 'no stock' },
    });
  });

  test.for([
    [refuse, { output: { outcome: 'failed', step: 'pay', error: 'declined' } }],
    [failOnce, { value: 'pay', halted: '503' }],
  ] as const)('with mayFail ends the run only if it is definite (%#)', async ([pay, expected]) => {
    const { state } = await created(
      sequence()
        .step('pay', (args) => pay(args), { mayFail: true, retries: 0 })
        .done(),
    );
    expect(await state()).toMatchObject(expected);
  });

  const payments = defineKind({
    name: 'payments',
    machine: sequence().step('pay', refuse, { mayFail: true }).done(),
  });
  const payAll = (count: number) =>
    sequence()
      .each(
        'all',
        () => Array.from({ length: count }, () => ({})),
        runEntity<typeof payments>('payments', { cancel: null }),
      )
      .done(({ all }) => all);

  test('of a child fails its parent, and no later item runs', async () => {
    const { site, state } = await created(payAll(3), undefined, payments);
    expect((await state()).output).toEqual({ outcome: 'failed', step: 'all', error: 'declined' });
    expect(await site.run(site.of(payments).count())).toBe(1);
  });

  test('is not reported for an empty list of children', async () => {
    const { site, state } = await created(payAll(0), undefined, payments);
    expect([(await state()).output, site.troubles]).toEqual([{ outcome: 'done', value: [] }, []]);
    expect(await site.run(site.of(payments).count())).toBe(0);
  });

  const first = sequence().step('first', nothing);
  test.for([
    [
      first.each('all', () => Array(1_001).fill(0), nothing),
      'at most 1000 items, got 1001: make each item a batch',
    ],
    [first.each('all', (async () => []) as never, nothing), 'load the items in an earlier step'],
    [
      first.sleep('until', () => new Date('soon')),
      "sleep('until') needs milliseconds or a valid Date",
    ],
  ] as const)(
    'that is caused by invalid items or an invalid date halts with a message that says what to do (case %#)',
    async ([parts, text]) => {
      const { state } = await created(parts.done());
      expect((await state()).halted).toContain(text);
    },
  );
});

test('a `repair` that would halt again on an `atMostOnce` step is rejected, and is not stored', async () => {
  const machine = sequence<{ n: number }>().step('pay', refuse, { atMostOnce: true }).done();
  const kind = defineKind({ name: 'jobs', machine, history: { keepMs: 86_400_000 } });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'j', { n: 1 });
  const repair = site.of(kind).repair('j', { input: { n: 2 } });
  await expect(site.sim.settle(repair)).rejects.toThrow('the repair is not stored');
  expect((await site.snapshot(kind, 'j')).context).toMatchObject({ input: { n: 1 } });
});

describe('`cancel` of a sequence', () => {
  test.for([
    [
      'a step with a successor',
      sequence().step('a', failOnce, LATER).step('b', refuse),
      'cancelled',
      { a: 'ok' },
    ],
    [
      'a step before a start',
      sequence()
        .step('a', failOnce, LATER)
        .start('b', 'jobs', () => ({})),
      'cancelled',
      { a: 'ok' },
    ],
    ['the last step', sequence().step('a', failOnce, LATER), 'done', { a: 'ok' }],
    ['the first item', sequence().each('a', () => [1, 2], failOnce, LATER), 'cancelled', {}],
    ['the last item', sequence().each('a', () => [1], failOnce, LATER), 'done', { a: ['ok'] }],
  ] as const)('waits for the retries of %s', async ([, parts, outcome, results]) => {
    const { site, cancel, state } = await created(parts.done());
    await cancel();
    expect((await state()).value).toBe('a');
    await site.sim.advance(12_000);
    const { output, context } = await state();
    expect([output.outcome, context.results, await site.letters()]).toEqual([outcome, results, []]);
  });

  test.for([false, true])(
    'by an operator does not call a halted step again; atMostOnce: %s',
    async (atMostOnce) => {
      const pay = vi.fn(refuse);
      const { site, jobs, state } = await created(
        sequence().step('pay', pay, { atMostOnce }).done(),
      );
      await expect(site.sim.settle(jobs.retry('j', { event: { type: 'cancel' } }))).rejects.toThrow(
        'chartmesh resolve',
      );
      await site.sim.advance(5_000);
      expect([pay.mock.calls.length, (await state()).halted]).toEqual([1, 'declined']);
      expect((await state()).context).not.toHaveProperty('isCancelling');
    },
  );

  test('ends a sleep and a queued step at once', async () => {
    const hourly = limit('hourly', { rate: { count: 1, perMs: 3_600_000 } });
    const { site, kind, cancel, state } = await created(
      sequence()
        .step('a', () => 1, { limit: hourly })
        .sleep('b', 60_000)
        .done(),
    );
    await site.create(kind, 'queued');
    for (const key of ['j', 'queued']) await cancel(key);
    expect([(await state()).context, (await state('queued')).context]).toEqual(
      [{ a: 1 }, {}].map((results) => ({
        input: {},
        results,
        each: null,
        end: { outcome: 'cancelled' },
      })),
    );
  });
});

test.for<[string, unknown[], string]>([
  ['step', ['send mail', nothing], "as in 'sendMail'"],
  ['step', [undefined, nothing], "as in 'sendMail'"],
  ['step', ['done', nothing], 'is reserved'],
  ['step', ['toString', nothing], 'is reserved'],
  ['step', ['a', nothing], 'rename one'],
  ['step', ['b', step(async () => {})], 'use invoke'],
  ['step', ['b', nothing, { mayfail: true }], 'mayFail'],
  ['step', ['b', nothing, { retries: -1 }], 'retries must be'],
  ['each', ['b', [1], nothing], "'b' takes a function"],
  ['invoke', ['b', step(async () => {}), nothing], 'invoke(name, (data) => input, logic)'],
  ['invoke', ['b', nothing, createMachine({})], 'use runEntity'],
  ['invoke', ['b', nothing, fromPromise(async () => {})], 'must run step()'],
  ['invoke', ['b', nothing, step(async () => {}), { retries: 1 }], 'retries'],
  ['sleep', ['b', '1d'], 'takes milliseconds'],
  ['sleep', ['b', 1, { ifpassed: undefined }], 'ifPassed'],
  ['endUnless', ['b'], 'must directly follow'],
])(
  'the sequence method `%s` refuses invalid arguments immediately (case %#)',
  ([method, args, text]) => {
    const call = () => Reflect.get(sequence().step('a', nothing), method)(...args);
    expect(call).toThrow(
      expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(text) }),
    );
  },
);

test('a sequence without done(), and an input that is no object, are refused', async () => {
  const parts = sequence().step('a', nothing);
  expect(() => defineKind({ name: 'jobs', machine: parts as never })).toThrow(
    'end it with .done()',
  );
  expect(Object((await created(parts.done(), ['a'])).creation).cause.message).toContain(
    'must be an object',
  );
});

test('in `testEntities`, one fake replaces all steps of that name in several kinds', async () => {
  const mails = defineKind({
    name: 'mails',
    machine: sequence<{ to: string }>().step('run', nothing).done(),
  });
  const pages = defineKind({
    name: 'pages',
    machine: sequence<{ page: number }>().step('run', nothing).done(),
  });
  const seen: unknown[] = [];
  const { of, dispose } = await testEntities({
    kinds: [mails, pages],
    steps: { run: ({ input }) => void seen.push('to' in input ? input.to : input.page) },
  });
  onTestFinished(dispose);
  await (await of(mails).create('m', { to: 'ada' })).result();
  await (await of(pages).create('p', { page: 2 })).result();
  expect(seen).toEqual(['ada', 2]);
});
