/** Calls that succeed after the default timeout of their step. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import { type StepOptions, sequence } from '../../../src/machine.ts';
import { KindNode } from './kind-node.ts';

const HUNG = Number.POSITIVE_INFINITY;
const BACKOFF = { minDelayMs: 20_000, maxDelayMs: 20_000 };

interface Script {
  /**
   * The duration of each attempt. A negative number means that the attempt fails after that many
   * seconds.
   */
  readonly seconds: readonly number[];
  readonly options?: StepOptions;
  readonly maxAwake?: number;
  readonly idleMs?: number;
  readonly readsSignal?: 'first' | 'last';
}

async function started(
  { seconds, options, readsSignal, maxAwake, idleMs = 100 }: Script,
  onDone = () => {},
) {
  const log: string[] = [];
  const note = (text: string) =>
    log.push(`${text} at ${Math.round((site.sim.clock.now() - zero) / 1_000)}`);
  const machine = sequence()
    .step(
      'write',
      async (args) => {
        const { clock } = site.sim.node('n1');
        const duration = seconds[args.attempt - 1] ?? 1;
        note(`call ${args.attempt}`);
        if (readsSignal === 'first') void args.signal;
        if (duration === HUNG) await new Promise(() => {});
        await new Promise<void>((done) => clock.setTimeout(done, Math.abs(duration) * 1_000));
        if (readsSignal === 'last') void args.signal;
        if (duration < 0) throw new Error('503');
        return args.attempt;
      },
      { ...BACKOFF, ...options },
    )
    .done(({ write }) => {
      onDone();
      note(`output ${write}`);
    });
  const kind = defineKind({ name: 'jobs', machine, idleMs, maxAwake });
  const site: KindNode = await KindNode.start([kind]);
  const zero: number = site.sim.clock.now();
  await site.create(kind, 'j');
  return { site, kind, log, state: () => site.snapshot(kind, 'j') };
}

test.for<[string, Script, string]>([
  ['a success in the backoff ends the step', { seconds: [70] }, 'output 1 at 70'],
  [
    'a success ends the step while its retry waits for the permit',
    { seconds: [100], options: { concurrency: 1 } },
    'output 1 at 100',
  ],
  [
    'a slot of maxAwake is kept while it is not needed',
    { seconds: [70], maxAwake: 1 },
    'output 1 at 70',
  ],
  ['only the running retry counts', { seconds: [90, 30] }, 'call 2 at 80, output 2 at 110'],
  ['the retry may be slow too', { seconds: [90, 100] }, 'call 2 at 80, output 2 at 180'],
  [
    'the last retry may be slow too',
    { seconds: [90, 100], options: { retries: 1 } },
    'call 2 at 80, output 2 at 180',
  ],
  [
    'a retry that has timed out is awaited',
    { seconds: [150, 150] },
    'call 2 at 80, output 2 at 230',
  ],
  [
    'an awaited call that fails is retried',
    { seconds: [90, -100] },
    'call 2 at 80, call 3 at 200, output 3 at 201',
  ],
  [
    'an output does not count after a later attempt has failed',
    { seconds: [90, -1] },
    'call 2 at 80, call 3 at 101, output 3 at 102',
  ],
  [
    'an awaited call that hangs is retried',
    { seconds: [90, HUNG] },
    'call 2 at 80, call 3 at 790, output 3 at 791',
  ],
  ['a hung call delays no retry', { seconds: [HUNG] }, 'call 2 at 80, output 2 at 81'],
  ['a late failure changes nothing', { seconds: [-70] }, 'call 2 at 80, output 2 at 81'],
  [
    'an explicit timeout is final',
    { seconds: [70], options: { timeoutMs: 60_000 } },
    'call 2 at 80, output 2 at 81',
  ],
  [
    'a call that has read its signal is retried',
    { seconds: [70], readsSignal: 'first' },
    'call 2 at 80, output 2 at 81',
  ],
  [
    'a read of the signal after the timeout counts too',
    { seconds: [70], readsSignal: 'last' },
    'call 2 at 80, output 2 at 81',
  ],
  [
    'a success after more than an hour is ignored',
    { seconds: [3_700], options: { concurrency: 1 } },
    'call 2 at 3700, output 2 at 3701',
  ],
])('when a call outlasts the default timeout of its step: %s', async ([, script, expected]) => {
  const { site, log, state } = await started(script);
  await site.sim.advance(Number(expected.split(' ').at(-1)) * 1_000 + 30_000);
  expect(log.join(', ')).toBe(`call 1 at 0, ${expected}`);
  expect((await state()).value).toBe('done');
});

test.for([{ atMostOnce: true }, { retries: 0 }])(
  'a step with %o halts its entity when it times out, although its call succeeds later',
  async (options) => {
    const { site, log, state } = await started({ seconds: [70], options });
    await site.sim.advance(90_000);
    expect([log, (await state()).halted]).toEqual([
      ['call 1 at 0'],
      expect.stringContaining('timed out'),
    ]);
  },
);

test('when a call succeeds after the default timeout, the node warns once with its duration and `timeoutMs`, and frees its permit', async () => {
  const { site, kind } = await started({ seconds: [90], options: { concurrency: 1 } });
  await site.create(kind, 'k');
  await site.sim.advance(190_000);
  expect((await site.snapshot(kind, 'k')).value).toBe('done');
  expect(site.troubles).toEqual([
    expect.stringMatching(/'write' succeeded after 90 s.*`timeoutMs`/),
  ]);
});

test('a step that waits for its timed-out call is shown as running, and a crash repeats it immediately', async () => {
  const { site, state } = await started({ seconds: [150, 150] });
  await site.sim.advance(170_000);
  expect((await state()).steps).toMatchObject([{ status: 'running', attempt: 2, retryAt: null }]);
  await site.crash();
  await site.sim.advance(10_000);
  expect((await state()).context.results).toEqual({ write: 3 });
});

test('an output that arrives after the timeout is stored if the entity then halts, and `retry` uses it', async () => {
  let isFixed = false;
  const { site, kind, log, state } = await started({ seconds: [70] }, () => {
    if (!isFixed) throw new Error('bug');
  });
  await site.sim.advance(98_600);
  expect((await state()).halted).toContain('bug');
  isFixed = true;
  await site.run(site.of(kind).retry('j'));
  expect(log).toEqual(['call 1 at 0', 'output 1 at 100']);
});

test('an output that arrives after the timeout is ignored if an operator has resolved the step', async () => {
  const { site, kind, log } = await started({ seconds: [70] });
  await site.sim.advance(63_600);
  await site.run(site.of(kind).resolve('j', 'write', { output: 9 }));
  await site.sim.advance(30_000);
  expect([log, site.troubles]).toEqual([['call 1 at 0', 'output 9 at 65'], []]);
});

test.for([
  [56_600, 'call 1 at 60'],
  [63_600, 'call 1 at 65'],
] as const)(
  'a job whose call has timed out gives up its `maxAwake` slot to a job that is created after %i ms',
  async ([ms, call]) => {
    const { site, kind, log } = await started({ seconds: [HUNG], maxAwake: 1 });
    await site.sim.advance(ms);
    await site.create(kind, 'k');
    expect(log).toEqual(['call 1 at 0', call]);
    await site.sim.advance(90_000);
    expect(log.filter((line) => line.startsWith('output 2'))).toHaveLength(2);
  },
);

test.for<[string, Script, string[]]>([
  ['in its backoff', { seconds: [-70] }, ['running', 'delayed']],
  [
    'while its retry waits for the permit',
    { seconds: [HUNG], options: { concurrency: 1, minDelayMs: 1, maxDelayMs: 1 } },
    ['running', 'running'],
  ],
  [
    'unless its timeout is final',
    { seconds: [70], options: { timeoutMs: 60_000 } },
    ['delayed', 'delayed'],
  ],
])(
  'a step whose timed-out call has not ended counts as running %s',
  async ([, script, expected]) => {
    const { site, kind } = await started({ ...script, idleMs: 600_000 });
    const seen: string[] = [];
    for (const ms of [63_000, 10_000]) {
      await site.sim.advance(ms);
      for (const status of ['queued', 'running', 'delayed'])
        if (await site.sim.settle(site.of(kind).count({ status }))) seen.push(status);
    }
    expect(seen).toEqual(expected);
  },
);

test('a crash while a timed-out call is still running is not counted against the entity, and the backoff continues', async () => {
  const options = { minDelayMs: 100_000, maxDelayMs: 100_000 };
  const { site, kind, log } = await started({ seconds: [HUNG], options });
  const { sim } = site;
  await sim.advance(63_000);
  const write = vi.spyOn(MemoryTables.prototype, 'write');
  onTestFinished(() => write.mockRestore());
  await site.crash();
  await sim.advance(10_000);
  expect(write.mock.calls.map(([{ columns }]) => columns.attempts)).toEqual([0]);
  expect(await sim.settle(site.of(kind).count({ status: 'delayed' }))).toBe(1);
  await sim.advance(100_000);
  expect(log).toEqual(['call 1 at 0', 'call 2 at 160', 'output 2 at 161']);
});
