/** What `check` and `migrateAll` say about changes under which entities load, but are damaged. */
import { describe, expect, test } from 'vitest';
import { and, assign, createMachine, enqueueActions, fromPromise, not, raise } from 'xstate';
import { check, defineKind, memoryStore } from '../../../src/durable/index.ts';
import { Deploy, kindOf, type LooseKind, linesOf } from './deploy.ts';

const work = fromPromise(() => new Promise(() => {}));
const chart = (config: object, parts: object = {}) =>
  createMachine(
    { on: { look: { actions: assign({}) } }, ...config },
    { actors: { score: work, ship: work, watch: work }, ...parts },
  );

async function stored(kind: LooseKind, event = 'look') {
  const deploy = new Deploy();
  await deploy.serve(kind);
  await deploy.sim.settle(deploy.tell('k', 'a', [event]));
  deploy.kill();
  return deploy;
}

describe('a migration that drops a running step and moves the entity on', () => {
  const scoring = { initial: 'scoring', states: { scoring: { invoke: { src: 'score' } } } };
  const invoke = { src: 'ship', onDone: 'shipped' };
  const next = (shipping: object) => ({ initial: 'shipping', states: { shipping, shipped: {} } });
  const moved = { states: { scoring: 'shipping' }, actors: { score: null } };

  test.each([
    ['a step', false, { invoke }, {}],
    ['a delay', false, { after: { 5: 'shipped' } }, {}],
    ['a step or an event', true, { invoke, on: { skip: 'shipped' } }, {}],
    [
      'a step or an always',
      true,
      { invoke, always: { guard: () => false, target: 'shipped' } },
      {},
    ],
    ['a step or a pending delay', true, { invoke }, { after: { 1e9: '.shipped' } }],
    ['a step beside running work', true, { invoke }, { invoke: { src: 'watch' } }],
    ['nothing', true, { invoke: { src: 'ship' } }, {}],
  ])(
    'to a state that waits for %s: `check` passes only if the entity is not stranded (ok: %s)',
    async (_, ok, shipping, root) => {
      const states = { ...scoring.states, shipped: {} };
      const deploy = await stored(kindOf('k', chart({ ...scoring, states, ...root })));
      const report = await deploy.check(
        kindOf('k', chart({ ...next(shipping), ...root }), { 1: moved }),
      );
      expect(report.findings.map(({ reason }) => reason)).toEqual(
        ok ? ['not_started'] : ['not_started', 'stranded'],
      );
      expect(report.ok).toBe(ok);
    },
  );

  test('inside a child machine strands its parent, which `migrateAll` rewrites only once the migration starts the new step', async () => {
    const parent = (child: object) =>
      chart({ invoke: { src: 'child' } }, { actors: { child: chart(child) } });
    const deploy = await stored(kindOf('k', parent(scoring)));
    const migrate = (child: object) =>
      deploy.migrate(kindOf('k', parent(next({ invoke })), { 1: { children: { child } } }));
    const report = await migrate(moved);
    expect(report).toMatchObject({ ok: false, outdated: 1, migrated: 0 });
    expect(report.findings[1]?.remedy).toBe(
      "add to migrate[1]: children: { 'child': { start: { actors: ['ship'] } } }",
    );
    expect(await migrate({ ...moved, start: { actors: ['ship'] } })).toMatchObject({
      ok: true,
      migrated: 1,
    });
  });

  test('is distinguished from a new delay for an idle entity, which is not reported as stranded', async () => {
    const deploy = await stored(kindOf('k', chart(next({}))));
    const report = await deploy.check(kindOf('k', chart(next({ after: { 5: 'shipped' } }))));
    expect(linesOf(report)).toEqual(['not_started 5: a']);
  });
});

test('a migration that moves a finished entity to an active state is reported by `check`, and the entity still loads as finished', async () => {
  const machine = chart({
    initial: 'open',
    states: { open: { on: { end: 'over' } }, over: { type: 'final' } },
  });
  const deploy = await stored(kindOf('k', machine), 'end');
  expect(linesOf(await deploy.check(kindOf('k', machine, { 1: {} })))).toEqual([]);
  const revived = kindOf('k', machine, { 1: { states: { over: 'open' } } });
  expect(await deploy.check(revived)).toMatchObject({
    ok: true,
    findings: [{ reason: 'finished', name: 'open', remedy: expect.stringContaining('`reopen`') }],
  });
  await deploy.serve(revived);
  expect(await deploy.state('k', 'a')).toMatchObject({ status: 'done', value: 'open' });
});

describe('a migration of the context', () => {
  type Old = Record<string, unknown>;
  const checked = async (before: Old, context: (old: Old) => unknown) => {
    const deploy = await stored(kindOf('k', chart({ context: before })));
    return deploy.check(kindOf('k', chart({}), { 1: { context } }));
  };

  test.each<[string, Old, (old: Old) => unknown, string[]]>([
    ['a misspelt rename', { n: 1 }, (old) => ({ count: old.m }), ['context.count']],
    ['a typo beside a default', { city: 'Ur' }, (old) => ({ to: old.cty, tax: 0 }), ['context.to']],
    ['an emptied field', { n: 1 }, (old) => ({ n: old.m, tax: 0 }), ['context.n']],
    ['a change in place', { n: 1 }, (old) => Object.assign(old, { n: old.m }), ['context.n']],
    ['an optional field', { n: 1 }, (old) => ({ cents: 100, note: old.note }), []],
    [
      'an optional field of items',
      { l: [{ n: 1 }, {}] },
      () => ({ l: [{ n: 1 }, { n: undefined }] }),
      [],
    ],
    ['a stored NaN under a new name', { n: Number.NaN }, (old) => ({ m: old.n }), []],
  ])(
    'gets a `lost_value` warning only if it produces undefined by mistake (case: %s)',
    async (_, before, context, names) => {
      const report = await checked(before, context);
      expect(linesOf(report)).toEqual(names.map((name) => `lost_value ${name}: a`));
      expect(report.ok).toBe(true);
    },
  );

  test.each<[string, Old, (old: Old) => unknown]>([
    ['context.items[].n', {}, (old) => ({ items: [{ n: Number(old.m) }] })],
    ['context.at', { n: Number.NaN }, (old) => ({ ...old, at: new Date(`${old.m}`) })],
    ['context.n', { n: 1 }, (old) => Object.assign(old, { n: Number(old.m) })],
  ])('fails if it adds a NaN or an invalid date in %s', async (name, before, context) => {
    const report = await checked(before, context);
    expect([report.ok, linesOf(report)]).toEqual([false, [`threw ${name}: a`]]);
  });

  test('that produces both NaN and undefined has both fields named by `check`', async () => {
    const misspelt = (old: Old) => ({ shipTo: old.adress, cents: Number(old.euro) * 100 });
    expect(linesOf(await checked({ address: 'Long Lane 1', euros: 42 }, misspelt))).toEqual([
      'lost_value context.shipTo: a',
      'threw context.cents: a',
    ]);
  });

  test('that computes NaN leaves the record as it is, and a deploy of the correction clears the idle entity', async () => {
    const inCents = (field: string) =>
      kindOf('k', chart({}), {
        1: { context: (old: Old) => ({ cents: Number(old[field]) * 100 }) },
      });
    const deploy = await stored(kindOf('k', chart({ context: { euros: 5 } })));
    await deploy.serve(inCents('euro'));
    expect(await deploy.sim.settle(deploy.isUnreadable('k', 'a'))).toBe(true);
    expect(await deploy.migrate(inCents('euro'))).toMatchObject({ ok: false, migrated: 0 });
    await deploy.serve(inCents('euros'));
    const { context, halted } = await deploy.state('k', 'a');
    expect([context, halted]).toEqual([{ cents: 500 }, undefined]);
  });

  test('that removes a field gets a note from `check`', async () => {
    expect(await checked({ n: 1, fax: 2 }, ({ n }) => ({ n }))).toMatchObject({
      warnings: [],
      notes: ['1 will no longer have the field `fax` after the migration'],
    });
  });
});

test('a migration fails if it puts NaN into the input of a running invocation', async () => {
  const machine = chart({ invoke: { id: 'ship', src: 'ship', input: { kg: 1 } } });
  const deploy = await stored(kindOf('k', machine));
  const inputs = { ship: () => ({ grams: Number.NaN }) };
  expect(linesOf(await deploy.check(kindOf('k', machine, { 1: { inputs } })))).toEqual([
    'threw input.grams: a',
  ]);
});

test.each([
  ['are exchanged', ['seller', 'buyer'], true],
  ['keep their order', ['buyer', 'seller'], false],
  ['have shifted their inputs', ['seller', 'agent'], false],
])(
  'if two invokes without ids %s (%j), the entity is unreadable: %s',
  async (_, roles, isUnreadable) => {
    const trades = (order: string[]) => {
      const invoke = order.map((role) => ({
        src: 'score',
        input: ({ context }: { context: Record<string, string> }) => context[role],
        onDone: { actions: assign({ [role]: null }) },
      }));
      return kindOf('k', chart({ context: { buyer: 'ann', seller: 'eve', agent: 'bo' }, invoke }));
    };
    const deploy = await stored(trades(['buyer', 'seller']));
    await deploy.serve(trades(roles));
    expect(await deploy.sim.settle(deploy.isUnreadable('k', 'a'))).toBe(isUnreadable);
  },
);

test('`check` warns of an action that the machine does not define', async () => {
  const machine = chart({ entry: ['mail', { type: 'notfy' }] }, { actions: { mail: () => {} } });
  const report = await check(kindOf('k', machine), { store: memoryStore() });
  expect([report.ok, linesOf(report)]).toEqual([true, ['unknown_action notfy: ']]);
});

test('`check` notes an `always` whose guard would now pass, and `migrateAll` does not take it', async () => {
  const votes = (needed: number, migrate?: { 1: object }) => {
    const always = { guard: 'isEnough', target: 'won' };
    const config = {
      context: { votes: 2 },
      initial: 'open',
      states: { open: { always }, won: {} },
    };
    const isEnough = ({ context }: { context: { votes: number } }) => context.votes >= needed;
    return kindOf('k', chart(config, { guards: { isEnough } }), migrate);
  };
  const deploy = await stored(votes(3));
  expect((await deploy.check(votes(3))).notes).toBeUndefined();
  expect(await deploy.check(votes(2))).toMatchObject({
    ok: true,
    notes: ['1 in `open` will take an `always` at the next transition, since its guard passes now'],
  });
  await deploy.serve(votes(2, { 1: {} }));
  expect(await deploy.migrate(votes(2, { 1: {} }))).toMatchObject({ migrated: 1 });
  expect(await deploy.state('k', 'a')).toMatchObject({ value: 'open' });
});

describe('an index function', () => {
  const indexed = (by: () => string | number): LooseKind =>
    defineKind({ name: 'k', machine: chart({}), input: () => ({}), index: { by } });

  test('that was corrected makes `migrateAll` rewrite the records once', async () => {
    const deploy = await stored(indexed(() => 'ANN'));
    const kind = indexed(() => new Date(0).toISOString());
    expect(await deploy.check(kind)).toMatchObject({ outdated: 1 });
    expect(await deploy.migrate(kind)).toMatchObject({ outdated: 1, migrated: 1 });
    expect(await deploy.migrate(kind)).toMatchObject({ outdated: 0, migrated: 0 });
  });

  test('that reads the clock, is random or fails does not mark any record as outdated', async () => {
    const deploy = await stored(indexed(() => 'ANN'));
    const [day, year] = [() => Math.floor(Date.now() / 86_400_000), () => new Date().getFullYear()];
    for (const by of [day, year, Math.random, () => Number.NaN])
      expect(await deploy.migrate(indexed(by))).toMatchObject({ outdated: 0, migrated: 0 });
  });
});

describe('an async function', () => {
  // TypeScript refuses most of these uses, but JavaScript does not.
  const later = (async () => ({})) as never;
  const may = { guards: { may: later } };
  const save = { actions: { save: assign(later) } };

  test.each<[string, object, object]>([
    ['an inline guard', { guard: later }, {}],
    ['a named guard', { guard: { type: 'may' } }, may],
    ['an operand', { guard: 'all' }, { guards: { may: later, all: and([not('may')]) } }],
    ['a named assign', { actions: 'save' }, save],
    ['an enqueueActions', { actions: enqueueActions(later) }, {}],
    ['a property of assign', { actions: assign({ n: later }) }, {}],
  ])('as %s fails the definition', (_, go, parts) => {
    expect(() => kindOf('k', chart({ on: { go } }, parts))).toThrow('remove `async`');
  });

  test.each<[string, object, object, number]>([
    ['an unused guard', {}, may, 1],
    ['an unused assign', {}, save, 1],
    ['another callback', { actions: raise(later) }, {}, 1],
    ['an ordinary action', { actions: later }, {}, 0],
  ])('as %s gives the expected warnings of `check`', async (_, go, parts, count) => {
    const { ok, warnings } = await check(kindOf('k', chart({ on: { go } }, parts)), {
      store: memoryStore(),
    });
    expect([ok, warnings.length]).toEqual([true, count]);
  });
});
