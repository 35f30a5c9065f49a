import { describe, expect, test } from 'vitest';
import { assign, createMachine, setup } from 'xstate';
import type {
  FeedsView,
  InstanceView,
  MachineView,
  Overview,
} from '../../../src/console/protocol/views.ts';
import { defineKind, entities, limits } from '../../../src/durable/index.ts';
import { limit, runEntity, step } from '../../../src/machine.ts';
import { openBank } from './bank.ts';

const IBAN = 'DE89370400440532013000';
const LOAN = { machine: 'entity:loans', key: 'l-1' };
const history = { keepMs: 86_400_000 };

const paying = (pay: ReturnType<typeof step>, more = {}) =>
  setup({ actors: { pay } }).createMachine({
    context: { iban: IBAN },
    initial: 'paying',
    states: {
      // The step gets the value under a name that is not secret.
      paying: {
        invoke: {
          id: 'pay',
          src: 'pay',
          input: ({ context }: { context: { iban: string } }) => ({ to: context.iban }),
          onDone: 'paid',
          ...more,
        },
      },
      refused: {},
      paid: { type: 'final' },
    },
  });

describe('the console hides a secret context value that an error message quotes', () => {
  const text = `account ${IBAN} is closed`;
  const keep = assign({ lastError: ({ event }) => event.error.message });
  test.each([
    ['when it halts the entity', new Error(text), 0, {}],
    ['when it is a string', text, 0, {}],
    ['while its step is retried', new Error(text), 100, {}],
    [
      'when the machine handles it',
      new Error(text),
      0,
      { onError: { target: 'refused', actions: keep } },
    ],
  ])('in all views, %s', async (_, error, retries, more) => {
    const { sim, cluster, view } = await openBank();
    const machine = paying(
      step(() => Promise.reject(error), { retries }),
      more,
    );
    await sim.settle(
      entities(cluster, defineKind({ name: 'loans', machine, history })).create('l-1'),
    );
    await sim.advance(1_000);
    const entity = JSON.stringify(await view('instance', LOAN));
    const others = [
      await view('overview'),
      await view('cluster'),
      await view('machine', { machine: LOAN.machine }),
    ];
    expect(entity).toContain('account [hidden] is closed');
    expect(entity + JSON.stringify(others)).not.toContain(IBAN);
  });
});

test('the console shows the error of a failing feed and the keys that it holds up, until the feed recovers', async () => {
  const { sim, cluster, view } = await openBank();
  const machine = createMachine({ context: { iban: IBAN } });
  const loans = entities(cluster, defineKind({ name: 'loans', machine, feeds: ['ledger'] }));
  let isBroken = true;
  loans.feed('ledger', ({ key }) => {
    if (isBroken && key !== 'l-2') throw new Error(`no column for ${IBAN}`);
  });
  for (const key of ['l-1', 'l-2', 'l-3']) await sim.settle(loans.create(key));
  await sim.advance(5_000);
  const [feed] = (await view<FeedsView>('feeds')).feeds;
  expect(feed?.keys?.toSorted()).toEqual(['l-1', 'l-3']);
  expect(feed?.failure?.error).toBe('no column for [hidden]');
  expect((await view<Overview>('overview')).problems).toMatchObject([
    {
      detail: expect.stringMatching(
        /^Its handler fails for loans\/l-\d, loans\/l-\d\. The latest error, .* ago: no column for \[hidden\]/,
      ),
    },
  ]);
  expect(JSON.stringify(await view('cluster'))).not.toContain(IBAN);
  const holderOf = async (key: string) =>
    (await view<InstanceView>('instance', { ...LOAN, key })).holder;
  expect([await holderOf('l-1'), await holderOf('l-2')]).toEqual([
    'the handler of the feed ledger fails for this entity, so its later entries wait',
    null,
  ]);
  isBroken = false;
  await sim.advance(30_000);
  expect(await holderOf('l-1')).toBeNull();
  expect((await view<FeedsView>('feeds')).feeds).toMatchObject([{ heldUp: 0, failure: null }]);
});

test('for an entity that was retried while its limit is paused, the console names the user, the limit and the last error', async () => {
  const { sim, cluster, view } = await openBank();
  const bank = limit('bank', { concurrency: 1 });
  const machine = paying(step(() => Promise.reject(new Error('503')), { retries: 0, limit: bank }));
  const loans = entities(cluster, defineKind({ name: 'loans', machine, history }));
  await sim.settle(loans.create('l-1'));
  await sim.advance(2_000);
  await sim.settle(limits(cluster).pause('bank'));
  await sim.advance(2_000);
  await sim.settle(loans.retry('l-1', { by: 'mira@bank.example' }));
  // The entity is in memory at first. Later it is passivated, and only its request for a permit
  // remains.
  for (const waitMs of [0, 600_000]) {
    await sim.advance(waitMs);
    expect(await view<InstanceView>('instance', LOAN)).toMatchObject({
      holder: 'the step pay waits for a permit of the limit bank, which is paused',
      work: [{ status: 'queued', lastError: 'The entity halted during attempt 1: 503' }],
      notes: [{ type: 'halted' }, { type: 'retried', by: 'mira@bank.example' }],
    });
  }
});

describe('for an entity with parallel regions, one of which waits for a halted child,', () => {
  const region = (open: object, meta = {}) => ({
    meta,
    initial: 'open',
    states: { open, over: { type: 'final' as const } },
  });
  const child = (id: string) => ({
    invoke: { id, src: 'check', input: { input: id }, onDone: 'over' },
  });
  const within = { stuckAfterMs: 60_000 };

  async function apply() {
    const bank = await openBank();
    const pull = step(
      async ({ input }) => {
        if (input === 'credit') throw new Error('the bureau is down');
      },
      { retries: 0 },
    );
    const check = setup({ actors: { pull } }).createMachine({
      context: ({ input }) => ({ name: input }),
      invoke: {
        id: 'pull',
        src: 'pull',
        input: ({ context }: { context: { name: string } }) => context.name,
      },
    });
    const machine = setup({
      actors: { check: runEntity('checks', { cancel: null }) },
    }).createMachine({
      id: 'loan',
      type: 'parallel',
      states: {
        identity: region({ always: 'over' }, within),
        credit: region(child('credit'), within),
        income: region(child('income')),
      },
    });
    entities(bank.cluster, defineKind({ name: 'checks', machine: check }));
    await bank.sim.settle(
      entities(bank.cluster, defineKind({ name: 'loans', machine })).create('l-1'),
    );
    await bank.sim.advance(120_000);
    return bank;
  }

  test('the console marks only that region as blocked and stuck', async () => {
    const { view } = await apply();
    const { states, page } = await view<MachineView>('machine', { machine: LOAN.machine });
    expect(states.filter(({ obstacle }) => obstacle).map(({ path }) => path)).toEqual([
      'credit.open',
    ]);
    expect(states.filter(({ stuck }) => stuck > 0).map(({ path }) => path)).toEqual(['credit']);
    expect(page).toMatchObject({ rows: [{ shortState: 'credit.open, income.open' }] });
  });

  test('a user who may not see the halted child learns only that it blocks', async () => {
    const { view } = await apply();
    const user = { id: 'bob', may: [], kinds: ['loans'] };
    const entity = await view<InstanceView>('instance', LOAN, user);
    const kind = await view<MachineView>('machine', { machine: LOAN.machine }, user);
    expect(entity.blocker).toEqual({ kind: null });
    expect(kind.page).toMatchObject({ rows: [{ blocker: { kind: null } }] });
    expect(kind.states.filter(({ obstacle }) => obstacle)).toMatchObject([{ path: 'credit.open' }]);
    expect(JSON.stringify([entity, kind])).not.toMatch(/checks|bureau/);
  });
});

test('entities that stay in a state far longer than usual are not reported as stuck without `stuckAfterMs`', async () => {
  const { sim, cluster, view } = await openBank();
  const machine = createMachine({
    initial: 'open',
    states: { open: { on: { pay: 'paid' } }, paid: {} },
  });
  const loans = entities(cluster, defineKind({ name: 'loans', machine }));
  const refs = await sim.settle(
    Promise.all(Array.from({ length: 40 }, (_, n) => loans.create(`l-${n}`))),
  );
  await sim.settle(Promise.all(refs.slice(10).map((ref) => ref.ask({ type: 'pay' }))));
  await sim.advance(120_000);
  const { problems, machines } = await view<Overview>('overview');
  expect(problems).toEqual([]);
  expect(machines[0]?.states[0]).toMatchObject({
    count: 10,
    stuck: 0,
    usualMs: expect.any(Number),
  });
});
