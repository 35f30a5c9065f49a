/** `reopen` puts a finished entity back into an active state. */
import { expect, test } from 'vitest';
import { type AnyStateMachine, assign, fromCallback, spawnChild } from 'xstate';
import { defineKind, type ReopenPlan, type ReopenResult } from '../../../src/durable/index.ts';
import { now, runEntity, sequence, startEntity, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

const DAY = 86_400_000;
const FINAL = { type: 'final' } as const;
const declined = () => Object.assign(new Error('declined'), { retryable: false });

async function siteOf(machine: AnyStateMachine, more: object = {}, input: object = {}) {
  const kind = defineKind({ name: 'orders', machine, history: { keepMs: 365 * DAY }, ...more });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'o', input);
  const reopen = (options: unknown, key = 'o') =>
    site.run(site.of(kind).reopen(key, options)) as Promise<ReopenResult>;
  const plan = async (options: object) =>
    (await reopen({ ...options, confirm: () => false })).plan as ReopenPlan;
  const risks = async (options: object) => (await plan(options)).risks.map(({ name }) => name);
  return {
    site,
    kind,
    reopen,
    plan,
    risks,
    force: async (options: object) => reopen({ ...options, accept: await risks(options) }),
    state: () => site.snapshot(kind, 'o'),
    history: () => site.sim.settle<object[]>(site.of(kind).get('o').history()),
  };
}

/** Creates an order that the bank has declined. The bank declines each amount above 50. */
async function declinedOrder(more?: object) {
  const keys: string[] = [];
  const charge = step<void, { cents: number }>(
    async ({ input, key }) => {
      keys.push(key);
      if (input.cents < 0) throw new Error('500');
      if (input.cents > 50) throw declined();
    },
    { atMostOnce: true },
  );
  const machine = machineWith(
    { reserve: step(async () => {}), charge, ship: step(async () => {}) },
    {
      context: { cents: 70, token: 'tok-12345678' },
      initial: 'reserving',
      states: {
        reserving: { invoke: { src: 'reserve', onDone: 'charging' } },
        charging: {
          invoke: {
            id: 'charge',
            src: 'charge',
            input: ({ context }) => context,
            onDone: 'paid',
            onError: { guard: ({ context }) => context.cents > 0, target: 'declined' },
          },
        },
        paid: { on: { ship: 'shipping' } },
        shipping: { invoke: { src: 'ship', onDone: 'shipped' } },
        shipped: FINAL,
        declined: FINAL,
      },
      output: ({ context }) => context.cents,
    },
  );
  return { keys, ...(await siteOf(machine, more)) };
}

const AGAIN = { from: 'declined', to: 'charging', accept: ['charge', 'ship'] };

test('the plan of a `reopen` lists differences, inputs, keys and risks, and nothing runs until all risks are accepted', async () => {
  const { reopen, keys, history, state } = await declinedOrder();
  const options = { ...AGAIN, changes: { cents: 40 }, by: 'ann' };
  const refusal = await reopen({ ...options, accept: ['charge'] });
  expect(refusal).toMatchObject({
    code: 'NOT_REOPENED',
    reason: 'undecided',
    message: 'orders/o was not reopened: these risks are not accepted: "ship"',
    plan: {
      state: 'charging',
      differences: [{ path: 'context.cents', from: 70, to: 40 }],
      invocations: [{ id: 'charge', input: { cents: 40, token: '[hidden]' } }],
      risks: [{ name: 'charge', text: expect.stringContaining('atMostOnce') }, { name: 'ship' }],
    },
  });
  expect(await reopen({ ...options, confirm: () => false })).toMatchObject({ applied: false });
  expect([keys.length, (await history()).length]).toEqual([1, 3]);

  expect(await reopen(options)).toEqual({ applied: true, plan: refusal.plan });
  expect(keys[1]).toBe(refusal.plan?.invocations[0]?.key);
  expect(new Set(keys).size).toBe(2);
  expect(await state()).toMatchObject({ status: 'active', value: 'paid' });
  expect((await state()).output).toBeUndefined();
  expect((await history()).slice(3)).toMatchObject([
    { by: 'ann', from: 'declined', to: 'charging', event: { type: 'chartmesh.reopen' } },
    { by: null, to: 'paid' },
  ]);
});

test('`reopen` applies once for each `once` key, even after `onceForMs`, and applies again to a re-created entity', async () => {
  const { site, kind, reopen, keys } = await declinedOrder({ onceForMs: 60_000 });
  const both = await site.run(Promise.all([1, 2].map(() => site.of(kind).reopen('o', AGAIN))));
  expect(both).toMatchObject([{ applied: true }, { applied: false, plan: null }]);
  await site.sim.skip(80 * DAY);
  await site.crash();
  expect([await reopen(AGAIN), keys.length]).toEqual([{ applied: false, plan: null }, 2]);
  expect(await reopen({ ...AGAIN, once: 'second' })).toMatchObject({ applied: true });
  await site.run(site.of(kind).forget('o'));
  await site.create(kind, 'o');
  expect(await reopen(AGAIN)).toMatchObject({ applied: true });
});

test('a repeated `reopen` does not resume an entity that has halted since the first one', async () => {
  const { site, reopen, state, keys } = await declinedOrder();
  await reopen({ ...AGAIN, changes: { cents: -1 } });
  await site.crash();
  expect(await reopen(AGAIN)).toEqual({ applied: false, plan: null });
  expect(await reopen({ ...AGAIN, once: 'second' })).toMatchObject({ reason: 'not_finished' });
  expect([(await state()).halted, keys.length]).toEqual(['500', 2]);
});

test('`reopen` fails with `changed` if the entity was reopened and finished again while the plan was being confirmed', async () => {
  const { site, kind, reopen, keys } = await declinedOrder();
  const confirm = async () => {
    await site.of(kind).reopen('o', { ...AGAIN, once: 'other' });
    return (await site.of(kind).get('o').result()) === 70;
  };
  expect(await reopen({ ...AGAIN, confirm })).toMatchObject({ reason: 'changed' });
  expect(keys).toHaveLength(2);
});

test('a reopened entity is not deleted by `forgetAfterMs`, and cannot be reopened again while it is active', async () => {
  const { site, reopen, state } = await declinedOrder({ forgetAfterMs: DAY });
  await reopen({ ...AGAIN, to: 'paid' });
  await site.sim.skip(3 * DAY);
  expect((await state()).value).toBe('paid');
  expect(await reopen({ ...AGAIN, from: 'paid', once: 'x' })).toMatchObject({
    reason: 'not_finished',
  });
  expect(await reopen(AGAIN, 'missing')).toMatchObject({ reason: 'not_found' });
});

test.for([
  [{ from: 'shipped' }, 'it has finished in "declined", and not in "shipped"'],
  [{ to: 'chargin' }, 'no state "chargin" (did you mean "charging"?)'],
  [{ to: 'shipped' }, '"shipped" is a final state'],
  [{ to: ['paid', 'charging'] }, 'cannot be active beside the other targets'],
  [{ from: undefined }, 'reopen(): from must be'],
  [{ to: [] }, 'reopen(): to must be'],
  [{ accept: 'charge' }, 'reopen(): accept must be'],
  [{ acept: [] }, 'accept'],
  [{ changes: { token: '[hidden]' } }, 'the placeholder'],
] as const)('`reopen` refuses the options %j', async ([options, text]) => {
  const { reopen, history } = await declinedOrder();
  expect(await reopen({ ...AGAIN, ...options })).toHaveProperty(
    'message',
    expect.stringContaining(text),
  );
  expect(await history()).toHaveLength(3);
});

/** Creates an entity that finishes in the state `over` almost immediately. */
async function finished(config: Parameters<typeof machineWith>[1], calls: unknown[] = []) {
  const call = step(async ({ input }) => calls.push(input));
  const actors = { call, other: call, ticker: fromCallback(() => {}) };
  const states = { ...config.states, first: { after: { 1: 'over' } }, over: FINAL };
  return siteOf(machineWith(actors, { ...config, initial: 'first', states }));
}

const cents = ({ event }: { event: Record<string, unknown> }) => event.cents;

test.for<[string, object]>([
  ['reads event.cents', { invoke: { src: 'call', input: cents } }],
  ['reads event.cents', { always: 'paying' }],
  ['leads back to "over"', { always: 'over' }],
  ['is a history state', { type: 'history' }],
  ['"target.a" is a parallel region', { type: 'parallel', states: { a: {}, b: {} } }],
  ['Unexpected end of JSON', { invoke: { src: 'call', input: () => JSON.parse('') } }],
  ['context.f', { always: { target: 'first', actions: assign({ f: () => () => {} }) } }],
])(
  '`reopen` refuses an unsuitable target state with a message that contains: %s',
  async ([text, target]) => {
    const calls: unknown[] = [];
    const paying = { invoke: { src: 'call', input: cents } };
    const { reopen, state } = await finished({ states: { target, paying } as never }, calls);
    expect(await reopen({ from: 'over', to: 'target', accept: ['call'] })).toMatchObject({
      reason: 'bad_target',
      message: expect.stringContaining(text),
    });
    expect([calls, (await state()).status]).toEqual([[], 'done']);
  },
);

test('on `reopen`, `always` transitions run before any invocation starts, and are part of the same history entry', async () => {
  const calls: unknown[] = [];
  const { site, force, history, state } = await finished(
    {
      invoke: { src: 'call', input: 'root' },
      after: { 60000: { actions: () => calls.push('delay') } },
      states: {
        target: {
          entry: () => calls.push('skipped entry'),
          invoke: { src: 'call', input: 'skipped' },
          always: 'next',
        },
        next: { entry: () => calls.push('entry'), invoke: { src: 'call', input: 'next' } },
      },
    },
    calls,
  );
  const { length } = await history();
  calls.length = 0;
  await force({ from: 'over', to: 'target' });
  await site.crash();
  await site.sim.skip(120_000);
  expect(calls.sort()).toEqual(['delay', 'entry', 'next', 'root']);
  expect((await history())[length]).toMatchObject({
    event: { type: 'chartmesh.reopen', to: ['target'] },
    from: 'over',
    to: 'next',
  });
  expect([(await state()).value, site.troubles]).toEqual(['next', []]);
});

test('`reopen` lists entities that would be started, entry actions, stopped children and past deadlines as risks', async () => {
  const mail = startEntity('mails', () => []);
  const { risks, force, state, site } = await finished({
    entry: spawnChild('ticker', { id: 'tick' }),
    states: { target: { entry: () => {}, after: { 0: 'next' } }, next: { exit: mail } },
  });
  const options = { from: 'over', to: 'target' };
  expect(await risks(options)).toEqual([
    'ticker',
    'start:mails',
    'entry',
    'entry:target',
    'stopped:tick',
    ':overdue',
  ]);
  await force(options);
  await site.crash();
  expect(await state()).toMatchObject({ value: 'next' });
});

test('`reopen` lists the steps of a parallel region as risks only if a transition can lead to them again', async () => {
  const payment = { initial: 'due', states: { due: { invoke: { src: 'call' } }, paid: {} } };
  const states = {
    idle: { on: { go: 'moving' } },
    moving: { invoke: { src: 'other' } },
    lost: { on: { go: '#away' } },
  };
  const { risks } = await finished({
    states: {
      p: { type: 'parallel', states: { payment, parcel: { initial: 'idle', states } } },
      away: { id: 'away', on: { go: 'p.parcel.idle' } },
    },
  });
  expect(await risks({ from: 'over', to: ['p.payment.paid', 'p.parcel.idle'] })).toEqual(['other']);
  expect(await risks({ from: 'over', to: ['p.payment.paid', 'p.parcel.lost'] })).toEqual([
    'call',
    'other',
  ]);
});

test('reopening a child entity lists its parent as a risk, and the parent gets no second output', async () => {
  const states = { open: { after: { 10: 'over' } }, over: FINAL };
  const child = defineKind({
    name: 'parts',
    machine: machineWith({}, { initial: 'open', states }),
  });
  const invoke = { src: 'run', input: { key: 'c' }, onDone: {} };
  const parent = defineKind({
    name: 'wholes',
    machine: machineWith({ run: runEntity('parts', { cancel: null }) }, { invoke }),
  });
  const site = await KindNode.start([child, parent]);
  await site.create(parent, 'p');
  const before = await site.snapshot(parent, 'p');
  const result = await site.run(
    site.of(child).reopen('c', { from: 'over', to: 'open', accept: [':parent'] }),
  );
  expect(result).toMatchObject({ applied: true, plan: { risks: [{ name: ':parent' }] } });
  expect([await site.snapshot(parent, 'p'), await site.letters()]).toEqual([before, []]);
});

/**
 * Creates a mailing that has failed at its second item or, with `isCancelled`, was cancelled during
 * that item.
 */
async function stoppedMailing(isCancelled: boolean) {
  const calls: unknown[] = [];
  const dates: number[] = [];
  let stop: (() => Promise<unknown>) | null = () => Promise.reject(declined());
  let release = () => {};
  if (isCancelled)
    stop = () =>
      new Promise<void>((resolve) => {
        release = resolve;
      });
  const machine = sequence()
    .step('load', async () => calls.push('load') && 'abc')
    .each(
      'send',
      ({ load }) => [...String(load)],
      async ({ input }) => {
        if (input === 'b') await stop?.();
        calls.push(input);
        return input;
      },
      { mayFail: true },
    )
    .each(
      'file',
      () => (dates.push(now()) ? ['x'] : []),
      async ({ input }) => calls.push(input),
    )
    .start('bill', 'invoices', () => [])
    .done(({ send }) => send);
  const mailing = await siteOf(machine);
  if (isCancelled) await mailing.site.ask(mailing.kind, 'o', 'cancel');
  release();
  await mailing.site.sim.advance(1_000);
  stop = null;
  calls.length = 0;
  return { calls, dates, ...mailing };
}

test.for([
  ['failed', 'send', 'b c x'],
  ['cancelled', 'send', 'c x'],
  ['failed', 'load', 'load a b c x'],
] as const)('a %s sequence can be reopened at its part %s', async ([from, to, expected]) => {
  const { force, calls, state } = await stoppedMailing(from === 'cancelled');
  await force({ from, to });
  expect(calls.join(' ')).toBe(expected);
  expect((await state()).output).toEqual({ outcome: 'done', value: ['a', 'b', 'c'] });
});

test('the `reopen` plan of a sequence lists the remaining parts as risks, and the results that would be cleared', async () => {
  const { plan, risks } = await stoppedMailing(false);
  expect(await risks({ from: 'failed', to: 'send' })).toEqual(['send', 'file', 'bill']);
  const { differences } = await plan({ from: 'failed', to: 'load' });
  expect(differences).toContainEqual({ path: 'context.results.load', from: 'abc', to: undefined });
});

test("`reopen` skips a part of a sequence only if it is given that part's result, and then drops the part's pending items", async () => {
  const { site, reopen, force, calls, dates } = await stoppedMailing(false);
  const options = { from: 'failed', to: 'file' };
  expect(await reopen(options)).toHaveProperty(
    'message',
    expect.stringContaining('"send" has no result'),
  );
  await force({ ...options, changes: { results: { send: [] } } });
  expect(calls).toEqual(['x']);
  expect(Math.abs(site.sim.node('n1').clock.wallNow() - (dates[0] ?? 0))).toBeLessThan(10_000);
});

test('a repeated `reopen` is recognized and ignored for 90 days', async () => {
  const { site, reopen } = await declinedOrder();
  await reopen(AGAIN);
  await site.sim.skip(89.5 * DAY);
  expect(await reopen(AGAIN)).toMatchObject({ applied: false });
  await site.sim.skip(DAY);
  expect(await reopen(AGAIN)).toMatchObject({ applied: true });
});

test('the `from` of `reopen` cannot name a parallel region, because every final state would match it', async () => {
  const region = { initial: 'open', states: { open: { after: { 1: 'over' } }, over: FINAL } };
  const { reopen } = await siteOf(
    machineWith({}, { type: 'parallel', states: { a: region, b: region } }),
  );
  const to = ['a.open', 'b.open'];
  expect(await reopen({ from: 'a', to })).toMatchObject({ reason: 'other_state' });
  expect(await reopen({ from: 'a.over', to })).toMatchObject({ applied: true });
});

test('`reopen` fails with `changed` if the entity finished again during the confirmation, even without running a step', async () => {
  const { site, kind, reopen } = await finished({});
  const options = { from: 'over', to: 'first' };
  const confirm = async () => {
    await site.of(kind).reopen('o', { ...options, once: 'other' });
    await site.of(kind).get('o').result();
    return true;
  };
  expect(await reopen({ ...options, confirm })).toMatchObject({ reason: 'changed' });
});

test('`reopen` of a sequence refuses `changes` outside its input and results', async () => {
  const { reopen } = await stoppedMailing(false);
  expect(await reopen({ from: 'failed', to: 'send', changes: { to: 'ann' } })).toMatchObject({
    reason: 'bad_target',
    message: expect.stringContaining('so put "to" there'),
  });
});

test.for([
  ['over', ['entry:target']],
  ['target', ['start:mails', 'entry:target']],
] as const)(
  'a `startEntity` in the entry of the `reopen` target is a risk only if the machine can return there (next transition: %s)',
  async ([back, names]) => {
    const target = { entry: startEntity('mails', () => []), on: { go: 'next' } };
    const { risks } = await finished({ states: { target, next: { on: { go: back } } } });
    expect(await risks({ from: 'over', to: 'target' })).toEqual(names);
  },
);
