import { describe, expect, expectTypeOf, test } from 'vitest';
import { createMachine } from 'xstate';
import {
  check,
  debounced,
  defineKind,
  InvalidEntityOptionError,
  type Transaction,
} from '../../../src/durable/index.ts';
import type { TransactionRow } from '../../../src/durable/store/letters.ts';
import { sequence } from '../../../src/machine.ts';
import { DAY_MS, type Edit, indexKind, start } from './debounce-machine.fixtures.ts';

describe('bursts', () => {
  test('a burst runs one job with its last input, after quietMs', async () => {
    const { sim, calls, post } = await start();
    for (const text of 'abc') await post({ text }, 900);
    expect(calls).toEqual([]);
    await sim.advance(300);
    expect(calls).toEqual(['c']);
  });

  test.for([
    [undefined, ['12']],
    [4_000, ['5', '10']],
    [Number.POSITIVE_INFINITY, []],
  ] as const)(
    'with maxWaitMs: %s, endless events run the inputs %j',
    async ([maxWaitMs, expected]) => {
      const { calls, post } = await start({ quietMs: 1_000, maxWaitMs });
      for (let edit = 1; edit <= 13; edit += 1) await post({ text: `${edit}` }, 870);
      expect(calls).toEqual(expected);
    },
  );

  test('cancel drops the waiting input, and lets a running job finish', async () => {
    const { sim, calls, post, key } = await start();
    await post({ text: 'a' });
    await sim.settle(key().ask({ type: 'cancel' }));
    await sim.advance(2_000);
    await post({ text: 'b', ms: 3_000 }, 1_500);
    await post({ text: 'c' });
    await sim.settle(key().ask({ type: 'cancel' }));
    await sim.advance(10_000);
    expect(calls).toEqual(['b']);
  });

  test.for(['ask', 'send'] as const)('%s does not overtake a committed post', async (call) => {
    const { sim, calls, post, key } = await start({ quietMs: 5_000 });
    await post({ text: 'a' }, 100);
    // As after the commit of an application's transaction, the node is not yet aware of the row.
    const session = await sim.store.open('default', sim.clock);
    const rows: TransactionRow[] = [];
    const receiver = { id: session.id, post: (row: TransactionRow) => rows.push(row) };
    const tx = { query: async () => ({ rows: [receiver] }) } as Transaction;
    await sim.settle(key().post({ type: 'run', input: { text: 'b' } }, { tx }));
    await sim.advance(2_000);
    for (const row of rows) await sim.settle(session.post({ ...row, callId: 'b', until: 0 }));
    await sim.settle(Promise.resolve(key()[call]({ type: 'run', input: { text: 'c' } })));
    await sim.advance(15_000);
    expect(calls).toEqual(['c']);
  });

  test('a deploy with other options passes check, and keeps the waiting input', async () => {
    const { site, sim, job, calls, post } = await start();
    await post({ text: 'a', ms: 5_000 }, 1_500);
    await post({ text: 'b' }, 100);
    const next = debounced(job, { quietMs: 2_000 });
    expect(await sim.settle(check(next, { store: sim.store }))).toMatchObject({
      ok: true,
      warnings: [],
    });
    site.kinds = [job, next];
    await site.crash();
    await sim.advance(20_000);
    expect(calls).toEqual(['a', 'b']);
  });
});

describe('jobs that do not succeed', () => {
  test('a halted job stays until a newer input cancels it', async () => {
    const { site, calls, post, jobs } = await start();
    await post({ text: 'broken' }, 40_000);
    expect(await jobs()).toMatchObject([{ halted: expect.stringContaining('status 500') }]);
    await post({ text: 'fixed' }, 1_500);
    expect(calls).toEqual(['broken', 'fixed']);
    expect(await jobs()).toMatchObject([{ value: 'cancelled' }, { value: 'done' }]);
    expect(site.troubles).toEqual([
      expect.stringMatching(/halted job index\/home\..* was cancelled/),
    ]);
  });

  test('a job that halts after the newer input has arrived is cancelled too', async () => {
    const { site, sim, calls, post } = await start();
    await post({ text: 'broken', ms: 10_000 }, 1_500);
    await post({ text: 'fixed' }, 2_000);
    await site.crash();
    await sim.advance(30_000);
    expect(calls).toEqual(['broken', 'fixed']);
  });

  test('an unknown outcome of an atMostOnce step blocks the key until resolve', async () => {
    const { site, job, calls, post, jobs } = await start({}, { atMostOnce: true });
    await post({ text: 'broken' }, 1_000);
    await post({ text: 'fixed' }, 20_000);
    expect(calls).toEqual(['broken']);
    expect(site.troubles).toEqual([
      expect.stringContaining('A newer input waits for the halted job index/home.'),
    ]);
    await site.run(site.of(job).resolve((await jobs())[0]?.key, 'index', { output: undefined }));
    expect(calls).toEqual(['broken', 'fixed']);
  });

  test('the waiting input runs after a job has failed', async () => {
    const { calls, post } = await start({}, { mayFail: 'always' });
    await post({ text: 'broken', ms: 500 }, 100);
    await post({ text: 'fixed' }, 1_000);
    expect(calls).toEqual(['broken', 'fixed']);
  });

  test('a key whose last job has failed is listed as stale until its next run', async () => {
    const { site, kind, post } = await start({}, { mayFail: 'always' });
    await post({ text: 'broken' }, 1_000);
    expect(await site.run(site.of(kind).list({ in: 'stale' }))).toMatchObject([{ key: 'home' }]);
    expect((await site.snapshot(kind, 'home')).context.error).toMatch(/^index: .*status 500/);
    await post({ text: 'fixed' }, 1_000);
    expect(await site.snapshot(kind, 'home')).toMatchObject({
      value: 'idle',
      context: { error: null },
    });
  });

  test('the error of a stale key does not quote a secret of the input', async () => {
    const { site, kind, post } = await start({}, { mayFail: 'always' });
    await post({ text: 'broken', password: 'status 500' }, 1_000);
    expect((await site.snapshot(kind, 'home')).context).toEqual({
      next: null,
      error: 'index: [hidden]',
      secrets: [],
    });
  });

  test('`reopen` refuses a failed job even if its risks are accepted, and names `retry --failed`', async () => {
    const { site, job, post, jobs } = await start({}, { mayFail: 'always' });
    await post({ text: 'broken' }, 1_000);
    const key = (await jobs())[0]?.key;
    const options = { from: 'failed', to: 'index', accept: ['index', ':parent'] };
    expect(await site.run(site.of(job).reopen(key, options))).toMatchObject({
      reason: 'debounced',
      message: expect.stringMatching(/a newer input may have run.*`retry --failed`/),
    });
  });

  test.for(['deploy', 'forget'])(
    'a job in a removed part is reported, and %s frees its key',
    async (remedy) => {
      const { site, sim, job, kind, calls, post, jobs } = await start({});
      await post({ text: 'broken' }, 1_000);
      const machine = sequence<Edit>()
        .sleep('work', 0)
        .done(({ text }) => void calls.push(text));
      site.kinds = [defineKind({ name: 'index', machine }), kind];
      await site.crash();
      await post({ text: 'fixed' }, 20_000);
      expect(site.troubles).toContainEqual(
        expect.stringContaining('waits for the unreadable job index/home.'),
      );
      expect(calls).toEqual(['broken']);
      site.kinds = [job, kind];
      if (remedy === 'deploy') await site.crash();
      else await site.run(site.of(job).forget((await jobs())[0]?.key));
      await sim.advance(40_000);
      expect(calls.at(-1)).toBe('fixed');
    },
  );

  const nested = (levels: number): object => (levels > 1 ? { a: nested(levels - 1) } : { a: 1 });

  test.for<[string, unknown]>([
    ['must be an object', 5],
    ['must be an object', null],
    ['must be an object', []],
    ['more than 56 levels', nested(57)],
    ['more than 56 levels', nested(58)],
  ])('an input that is refused with "%s" replaces nothing (%#)', async ([message, input]) => {
    const { site, sim, kind, calls, post } = await start();
    for (const text of 'ab') {
      await post({ text, ms: 5_000 }, 100);
      expect(await site.ask(kind, 'home', 'run', { input })).toMatchObject({
        cause: { message: expect.stringContaining(message) },
      });
    }
    await sim.advance(15_000);
    expect(calls).toEqual(['a', 'b']);
  });

  test('in a burst, a posted number becomes a dead letter, and an input of 56 levels runs', async () => {
    const { site, calls, post } = await start();
    await post({ text: 'a', ...nested(56) });
    await post(5 as never, 2_000);
    expect([calls, await site.letters()]).toEqual([['a'], ['index.debounced/home threw']]);
  });

  test('the waiting input runs after a job is deleted', async () => {
    const { site, job, calls, post, jobs } = await start({});
    await post({ text: 'a', ms: DAY_MS }, 100);
    await post({ text: 'b' });
    await site.run(site.of(job).forget((await jobs())[0]?.key));
    expect(calls).toEqual(['b']);
  });

  test('a refused input becomes a dead letter, and later inputs run', async () => {
    const { site, kind, calls, post } = await start();
    await site.ask(kind, 'home', 'run', { input: 7 });
    expect(await site.letters()).toEqual([expect.stringMatching(/^index\/home\.\S+ threw$/)]);
    expect(await site.snapshot(kind, 'home')).toMatchObject({
      value: 'refused',
      context: { error: expect.stringContaining('must be an object') },
    });
    await post({ text: 'a' }, 1_500);
    expect(calls).toEqual(['a']);
  });

  test('a run with its data outside of input is refused', async () => {
    const { site, kind } = await start();
    expect(await site.ask(kind, 'home', 'run', { text: 'a' })).toMatchObject({
      reason: 'invalid',
      cause: { message: expect.stringContaining('into its field input') },
    });
  });
});

describe('the definition', () => {
  const job = indexKind();

  test.for<[string, unknown, unknown?]>([
    ['must be a kind from defineKind()', 'index'],
    ['must be a sequence', defineKind({ name: 'chart', machine: createMachine({}) })],
    ['255 bytes together', defineKind({ name: 'a'.repeat(250), machine: job.machine })],
    ['options must be an object', job, 5_000],
    ['options must be an object', job, null],
    ['quietMs', job, { quiteMs: 1 }],
    ...[-1, Number.NaN, Number.POSITIVE_INFINITY, '5', 5n, null].map(
      (quietMs): [string, unknown, unknown] => ['quietMs must be a number', job, { quietMs }],
    ),
    ['no effect without quietMs', job, { maxWaitMs: 5_000 }],
    ['at least quietMs (10)', job, { quietMs: 10, maxWaitMs: 9 }],
    ['maxWaitMs must be a number', job, { maxWaitMs: Number.NaN }],
  ])('wrong arguments are refused with "%s" (%#)', ([message, ...args]) => {
    const define = () => Reflect.apply(debounced, undefined, args);
    expect(define).toThrow(InvalidEntityOptionError);
    expect(define).toThrow(message);
  });

  test("events and snapshots have the type of the job's input", async () => {
    const { sim, kind, key, post } = await start();
    expectTypeOf(kind.name).toEqualTypeOf<'index.debounced'>();
    // @ts-expect-error: the input is required
    void (() => key().post({ type: 'run' }));
    // @ts-expect-error: the text is a string
    void (() => key().post({ type: 'run', input: { text: 1 } }));
    await post({ text: 'a' }, 100);
    const state = await sim.settle(key().snapshot());
    expectTypeOf(state?.context.next?.input).toEqualTypeOf<Edit | undefined>();
    expect([state?.matches('waiting'), state?.matches('running')]).toEqual([true, false]);
  });
});
