/** A deploy that adds a field to the context of a stored machine. */
import { describe, expect, test } from 'vitest';
import { assign, createMachine, forwardTo } from 'xstate';
import { defineKind, entities, type Migrations } from '../../../src/durable/index.ts';
import { writtenFieldsOf } from '../../../src/durable/versions/written-fields.ts';
import { Deploy, kindOf, type LooseKind, linesOf } from './deploy.ts';

const on = {
  look: { actions: assign({}) },
  clear: { actions: assign({ limit: undefined }) },
  close: '.closed',
};
const states = { open: {}, closed: { type: 'final' } } as const;
const chart = (context: object, ifMissing?: unknown) =>
  createMachine({ context, meta: { ifMissing }, initial: 'open', states, on });
const cards = (context: object, ifMissing?: unknown, migrate?: Migrations) =>
  kindOf('k', chart(context, ifMissing), migrate);

const OLD = { plan: 'pro' };
const NEW = { plan: 'pro', limit: 50 };
const REFUSAL =
  "the context of 'k' has the new field 'limit', which stored entities lack: add meta: { ifMissing: { limit: VALUE } } to that machine, or set the field in a migration. To serve the kind anyway, pass { ifIncompatible: 'serve' } to entities()";

async function stored(kind = cards(OLD), event = 'look') {
  const deploy = new Deploy('refuse');
  await deploy.serve(kind);
  await deploy.sim.settle(deploy.tell('k', 'a', [event]));
  return deploy;
}

const readiness = (deploy: Deploy) => deploy.sim.node('n1').cluster.ready();
const contextOf = async (deploy: Deploy) => (await deploy.state('k', 'a')).context;

describe('a new field without `ifMissing`', () => {
  test.each(['look', 'close'])(
    'fails `check`, and keeps a node from serving the kind and from being ready (last event: %s)',
    async (event) => {
      const deploy = await stored(cards(OLD), event);
      const report = await deploy.check(cards(NEW));
      expect([report.ok, linesOf(report)]).toEqual([false, ['missing_field limit: ']]);
      await deploy.serve(cards(NEW));
      expect(deploy.told).toEqual([`entity.troubled k: Invalid use of entities: ${REFUSAL}`]);
      expect(readiness(deploy)).toMatchObject({ detail: `k are not served: ${REFUSAL}` });
      await deploy.serve(cards(NEW));
      expect(deploy.told).toHaveLength(2);
    },
  );

  test.each<[string, LooseKind, number]>([
    ['a migration sets it', cards(NEW, {}, { 1: { context: () => NEW } }), 0],
    ['a migration forgets it', cards(NEW, {}, { 1: {} }), 1],
    ['the keys are data', cards(NEW, false), 0],
    ['it is undefined', cards({ ...OLD, limit: undefined }), 0],
  ])('is refused only if stored entities would lack it (case: %s)', async (_, kind, refusals) => {
    const deploy = await stored();
    expect(linesOf(await deploy.check(kind))).toHaveLength(refusals);
    await deploy.serve(kind);
    expect(deploy.told).toHaveLength(refusals);
  });

  test('is accepted in a kind without entities, and in a hot reload', async () => {
    const deploy = new Deploy('refuse');
    await deploy.serve(cards({}));
    await deploy.serve(cards(OLD));
    await deploy.sim.settle(deploy.tell('k', 'a', ['look']));
    const reloaded = entities(deploy.sim.node('n1').cluster, cards(NEW), { ifServed: 'replace' });
    await deploy.sim.settle(reloaded.started);
    expect(deploy.told).toEqual([]);
  });

  test('only gets a warning from `check` if the store has not recorded the former names', async () => {
    const deploy = await stored(cards(OLD, false));
    await deploy.serve(cards(NEW));
    expect([deploy.told, await contextOf(deploy)]).toEqual([[], OLD]);
    expect(await deploy.check(cards(NEW))).toMatchObject({
      ok: true,
      warnings: [
        { keys: ['a'], remedy: 'add meta: { ifMissing: { limit: VALUE } } to the machine' },
      ],
    });
  });
});

test('`check` notes a context function whose fields it cannot read', async () => {
  const { notes } = await (await stored()).check(cards(() => structuredClone(OLD)));
  expect(notes).toContainEqual(expect.stringContaining("context of 'k' would go unnoticed"));
});

test('`check` reports a field that a migration drops as a lost value', async () => {
  const kind = cards(NEW, {}, { 1: { context: () => ({ limit: 7 }) } });
  const { warnings } = await (await stored()).check(kind);
  expect(warnings).toMatchObject([{ reason: 'lost_value', name: 'plan' }]);
});

describe('`meta.ifMissing`', () => {
  const byPlan = { limit: ({ context }: { context: typeof OLD }) => `${context.plan} limit` };

  test('fills the field in for reads and lists, and for the machine when it is loaded', async () => {
    const deploy = await stored();
    await deploy.serve(cards(NEW, byPlan));
    const filled = { plan: 'pro', limit: 'pro limit' };
    expect(await contextOf(deploy)).toEqual(filled);
    expect(await deploy.sim.settle(deploy.of('k').list())).toMatchObject([{ context: filled }]);
    await deploy.sim.settle(deploy.tell('k', 'a', ['close']));
    await deploy.serve(cards(NEW));
    expect(await contextOf(deploy)).toEqual(filled);
  });

  test('cannot be removed while a stored entity lacks the field', async () => {
    const deploy = await stored();
    await deploy.serve(cards(NEW, { limit: 7 }));
    await deploy.serve(cards(NEW));
    expect(deploy.told).toEqual([
      expect.stringContaining('until `chartmesh migrate` has stored it'),
    ]);
  });

  test('does not fill in a field that a transition has emptied', async () => {
    const deploy = await stored(cards(NEW, { limit: 7 }), 'clear');
    await deploy.serve(cards(NEW, { limit: 7 }));
    expect(await contextOf(deploy)).toEqual({ plan: 'pro', limit: undefined });
  });

  test.each([7, undefined])('is stored once by `migrateAll` (value: %s)', async (limit) => {
    const deploy = await stored();
    await deploy.serve(cards(NEW, { limit }));
    expect(await deploy.migrate(cards(NEW, { limit }))).toMatchObject({ migrated: 1 });
    expect(await deploy.migrate(cards(NEW, { limit }))).toMatchObject({ outdated: 0 });
    await deploy.serve(cards(NEW));
    expect(await contextOf(deploy)).toStrictEqual({ plan: 'pro', limit });
  });

  test.each([
    ['throws', () => JSON.parse('')],
    ['returns NaN', () => Number.NaN],
    ['is async', async () => 7],
  ])('makes an entity unreadable until the next deploy if its function %s', async (_, limit) => {
    const deploy = await stored();
    expect(linesOf(await deploy.check(cards(NEW, { limit })))).toEqual(['threw ifMissing: a']);
    await deploy.serve(cards(NEW, { limit }));
    expect(await deploy.sim.settle(deploy.isUnreadable('k', 'a'))).toBe(true);
    await deploy.serve(cards(NEW, { limit: 7 }));
    const state = await deploy.state('k', 'a');
    expect([state.halted, state.context]).toEqual([undefined, { plan: 'pro', limit: 7 }]);
  });

  test('is needed by a child machine too, and gives it the field', async () => {
    const seen: unknown[] = [];
    const parent = (context: object, ifMissing?: object) => {
      const look = { actions: (args: { context: object }) => void seen.push(args.context) };
      const card = createMachine({ context, meta: { ifMissing }, on: { look } });
      const config = {
        invoke: { id: 'card', src: 'card' },
        on: { look: { actions: forwardTo('card') } },
      };
      return kindOf('k', createMachine(config, { actors: { card } }));
    };
    const deploy = await stored(parent(OLD));
    await deploy.serve(parent(NEW));
    expect(deploy.told).toEqual([expect.stringContaining("'k/card' has the new field 'limit'")]);
    await deploy.serve(parent(NEW, { limit: 7 }));
    await deploy.sim.settle(deploy.tell('k', 'a', ['look']));
    await deploy.sim.advance(100);
    expect(seen.at(-1)).toEqual({ plan: 'pro', limit: 7 });
  });

  test('fills the field in for the feed entries that the previous code has written', async () => {
    const fed = (machine: ReturnType<typeof chart>) =>
      defineKind({ name: 'k', machine, input: () => ({}), feeds: ['log'] });
    const deploy = await stored(fed(chart(OLD)) as LooseKind, 'close');
    const kind = fed(chart(NEW, { limit: 7 }));
    await deploy.serve(kind as LooseKind);
    const seen: unknown[] = [];
    entities(deploy.sim.node('n1').cluster, kind).feed('log', (entry) => seen.push(entry.context));
    await deploy.sim.advance(2_000);
    expect(seen).toEqual([
      { plan: 'pro', limit: 7 },
      { plan: 'pro', limit: 7 },
    ]);
  });
});

test.each<[string, string[] | undefined]>([
  ['({ input }) => ({ a: 1, "b-c": [1, 2], d: f(input.x, { e: 1 }) })', ['a', 'b-c', 'd']],
  ['e=>({a:e.input.a,b:void 0,c:`},`})', ['c']],
  ['({ input: { a } }) => ({ a, b, ...c, [d]: 1, e: a?.e, f: a ?? 0 })', ['b', 'f']],
  ['function ({ input }) { const a = { b: 1 }; return { a }; }', ['a']],
  ['({ input }) => { if (input) { return { a: 1, b: 1 } } return { b: 1 }; }', ['b']],
  ['({ input }) => (input?.a ? { a: 1, b: 1 } : { b: 2 })', ['b']],
  ['({ input: { a = 5, b } }) => ({ a, b, c: 5 })', ['a', 'c']],
  ['({ input = {} }) => { const { a, b = 1 } = input; return { a, b, c: input.c }; }', ['b']],
  ['e=>(check(e),Object.freeze({a:1}))', ['a']],
  ['() => Object.assign({ a: 1 }, defaults, { b: 5 })', ['a', 'b']],
  ['() => { if (x) { const c = { a: 1 }; return c; } const c = { b: 1 }; return c; }', undefined],
  ['() => { const n = 1, all = { a: n }; return all; }', ['a']],
  ['() => { function f() { return 1; } const g = () => { return 2; }; return { a: f() }; }', ['a']],
  ['() => { const a = b, b = a; return a; }', undefined],
  ['({ input }) => build(input)', undefined],
])('the watched fields of the context %s are %j', (source, names) => {
  const context = new Function(`return ${source}`)();
  expect(writtenFieldsOf(createMachine({ context }))?.needed).toEqual(names);
});
