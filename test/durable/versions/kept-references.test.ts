/**
 * What becomes of stored requests and children when the entity that holds them changes or is
 * forgotten.
 */
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine, sendTo, stopChild } from 'xstate';
import type { EntityRef } from '../../../src/durable/index.ts';
import { askEntity, entity } from '../../../src/machine.ts';
import { Deploy, kindOf, linesOf } from './deploy.ts';

const machineOf = (config: object, actors = {}) => createMachine(config, { actors });

function deployed(): Deploy {
  const deploy = new Deploy();
  onTestFinished(() => deploy.sim.dispose());
  return deploy;
}

const worker = machineOf({
  context: {},
  on: { job: { actions: assign({ customer: ({ event }) => event.customer }) } },
});

/** The worker `w` keeps the `replyTo` of a request from `a`, in the field `customer`. */
async function carrying(): Promise<Deploy> {
  const deploy = deployed();
  const onError = { actions: assign({ reason: ({ event }) => event.error.reason }) };
  const asker = machineOf(
    { context: {}, on: { look: {} }, invoke: { src: 'ask', input: { key: 'd' }, onError } },
    { ask: askEntity('desk', 'price') },
  );
  const pass = sendTo(entity('worker', 'w'), ({ event }) => ({
    type: 'job',
    customer: Reflect.get(event, 'replyTo'),
  }));
  const desk = machineOf({ on: { price: { actions: pass } } });
  await deploy.serve(kindOf('asker', asker), kindOf('desk', desk), kindOf('worker', worker));
  await deploy.sim.settle(deploy.tell('asker', 'a', ['look']));
  await deploy.sim.advance(3_000);
  return deploy;
}

test('a request kept under another field name fails when its holder is forgotten', async () => {
  const deploy = await carrying();
  await deploy.sim.settle(deploy.of('worker').forget('w'));
  await deploy.sim.advance(3_000);
  expect((await deploy.state('asker', 'a')).context).toEqual({ reason: 'forgotten' });
});

test('`check` and `migrateAll` warn of a migration that drops a stored `replyTo` from the context', async () => {
  const deploy = await carrying();
  const dropping = kindOf('worker', worker, { 1: { context: () => ({}) } });
  expect(linesOf(await deploy.check(kindOf('worker', worker, { 1: {} })))).toEqual([]);
  expect(linesOf(await deploy.check(dropping))).toEqual(['dropped replyTo: w']);
  await deploy.serve(dropping);
  expect(linesOf(await deploy.migrate(dropping))).toEqual(['dropped replyTo: w']);
});

test.each([
  ['has another state', { child: machineOf({ initial: 'b', states: { b: {} } }) }],
  ['is gone', {}],
])(
  "`can` of a stopped child returns false, with a warning, if after a deploy the child's machine %s",
  async (_, actors) => {
    const deploy = deployed();
    const config = {
      context: {},
      entry: assign({ ref: ({ spawn }) => spawn('child', { id: 'c' }) }),
      on: {
        stop: { actions: stopChild('c') },
        look: {
          actions: assign({ can: ({ context }) => context.ref.getSnapshot().can({ type: 'go' }) }),
        },
      },
    };
    const child = machineOf({ initial: 'a', states: { a: { on: { go: 'a' } } } });
    await deploy.serve(kindOf('k', machineOf(config, { child })));
    await deploy.sim.settle(deploy.tell('k', 'a', ['stop']));
    await deploy.serve(kindOf('k', machineOf(config, actors)));
    await deploy.sim.settle(deploy.tell('k', 'a', ['look']));
    expect((await deploy.state('k', 'a')).context).toMatchObject({ can: false });
    expect(deploy.told).toEqual([expect.stringContaining("can() of the ended child 'c'")]);
  },
);

interface Old {
  readonly refs: readonly unknown[];
  readonly again: readonly unknown[];
  readonly asker: unknown;
  readonly account: unknown;
}

/**
 * The entity `a` has a running and a stopped child, each twice in its context, and a pending
 * request.
 */
async function withReferences() {
  const deploy = deployed();
  const spawnBoth = assign(({ spawn }) => {
    const refs = [spawn('child', { id: 'running' }), spawn('child', { id: 'stopped' })];
    return { refs, again: [...refs], account: entity('k', 'b') };
  });
  const keep = assign({ asker: ({ event }) => event.replyTo });
  const on = { stop: { actions: stopChild('stopped') }, keep: { actions: keep }, look: {} };
  const machine = machineOf({ context: {}, entry: spawnBoth, on }, { child: machineOf({}) });
  const asker = machineOf(
    { on: { look: {} }, invoke: { src: 'ask', input: { key: 'a' } } },
    { ask: askEntity('k', 'keep') },
  );
  await deploy.serve(kindOf('k', machine), kindOf('asker', asker));
  await deploy.sim.settle(deploy.tell('k', 'a', ['stop']));
  await deploy.sim.settle(deploy.tell('asker', 'x', ['look']));
  await deploy.sim.advance(3_000);
  return {
    deploy,
    migrating: (context: (old: Old) => object) => kindOf('k', machine, { 1: { context } }),
  };
}

test('a migration can compare the references to running and stopped children', async () => {
  const { deploy, migrating } = await withReferences();
  const found = (old: Old) => ({ ...old, places: old.refs.map((ref) => old.again.indexOf(ref)) });
  await deploy.serve(migrating(found));
  await deploy.sim.settle(deploy.tell('k', 'a', ['look']));
  expect((await deploy.state('k', 'a')).context).toMatchObject({ places: [0, 1] });
});

test.each([
  ['keeps all', (old: Old) => ({ ...old }), []],
  ['copies children', (old: Old) => ({ ...old, refs: structuredClone(old.refs) }), ['threw 1: a']],
  [
    'copies by JSON',
    (old: Old) => ({ ...old, asker: JSON.parse(JSON.stringify(old.asker)) }),
    ['threw 1: a'],
  ],
  [
    'copies an address',
    (old: Old) => ({ ...old, account: structuredClone(old.account) }),
    ['threw 1: a'],
  ],
  ['adds data that looks like one', (old: Old) => ({ ...old, to: { kind: 'k', key: 'b' } }), []],
  [
    'groups children',
    (old: Old) => ({ ...old, all: Object.assign(Object.create(null), old.refs) }),
    [],
  ],
  [
    'keeps a child beside its copy',
    (old: Old) => ({ ...old, more: { ...(old.refs[0] as object), n: 1 } }),
    ['threw 1: a'],
  ],
  ['makes an address anew', (old: Old) => ({ ...old, account: entity('k', 'b') }), []],
  ['drops a kept replyTo', (old: Old) => ({ ...old, asker: null }), ['dropped replyTo: a']],
])(
  '`check` reports a migration only if it copies or drops a reference (the migration %s)',
  async (_, context, lines) => {
    const { deploy, migrating } = await withReferences();
    expect(linesOf(await deploy.check(migrating(context)))).toEqual(lines);
  },
);

test('a delayed `sendTo` whose target is a clone of an entity reference is refused', async () => {
  const deploy = deployed();
  const later = sendTo(() => structuredClone(entity('k', 'b')), { type: 'pay' }, { delay: 200 });
  await deploy.serve(kindOf('k', machineOf({ on: { later: { actions: later } } })));
  expect(await deploy.outcome(deploy.tell('k', 'a', ['later']))).toMatchObject({
    reason: 'threw',
    cause: { message: expect.stringContaining('is not a reference') },
  });
});

test('`migrateAll` passes references to external actors to a migration just as a node does', async () => {
  const deploy = deployed();
  const keep = { actions: assign({ refs: ({ event }) => event.refs }) };
  const machine = machineOf({ context: {}, on: { keep } });
  await deploy.serve(kindOf('k', machine));
  const { actors } = deploy.sim.node('n1').cluster;
  actors.behaviors.register('idle', () => {});
  const refs = await deploy.sim.settle(Promise.all([actors.spawn('idle'), actors.spawn('idle')]));
  await deploy.sim.settle(deploy.of('k').get('a').ask({ type: 'keep', refs }));
  const migrating = (context: (old: { refs: typeof refs }) => object) =>
    kindOf('k', machine, { 1: { context } });
  expect(linesOf(await deploy.check(migrating(structuredClone)))).toEqual(['threw 1: a']);

  const described = migrating((old) => ({ ids: old.refs.map(({ id }) => id), refs: old.refs }));
  await deploy.serve(described);
  expect((await deploy.migrate(described)).migrated).toBe(1);
  const ids = refs.map(({ id }) => id);
  expect((await deploy.state('k', 'a')).context).toMatchObject({
    ids,
    refs: ids.map((id) => ({ id })),
  });
});

test('`migrateAll` writes no record whose migration has called a reference', async () => {
  const { deploy, migrating } = await withReferences();
  const sending = migrating((old) => {
    try {
      (old.account as EntityRef).send({ type: 'look' });
    } catch {
      // The error is swallowed, as a child machine with `onError` would swallow it.
    }
    return old;
  });
  await deploy.serve(sending);
  const { ok, migrated, findings } = await deploy.migrate(sending);
  expect([ok, migrated]).toEqual([false, 0]);
  expect(JSON.stringify(findings)).toContain('calls a reference');
});
