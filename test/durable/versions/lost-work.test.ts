/** Which entities count when a starting node looks for one that its machine would break. */
import { expect, test } from 'vitest';
import { spawnChild } from 'xstate';
import { definitionOf } from '../../../src/durable/kind.ts';
import { ServedCharts } from '../../../src/durable/versions/served-charts.ts';
import { step } from '../../../src/machine.ts';
import type { LooseKind } from './deploy.ts';
import { orders, rollout } from './rollout.ts';

const hangs = step(() => new Promise(() => {}), { timeoutMs: 86_400_000 });
const actors = { charge: hangs, ship: hangs };
const calling = (src: string, onDone?: string) => ({ invoke: { id: src, src, onDone } });
const inState = (state: string, options = {}) => orders({ [state]: {} }, options);
const invoking = (src: unknown, options = {}) => orders({ open: { invoke: { src } } }, options);
const spawning = (state: string) =>
  orders({ open: { entry: spawnChild('worker') } }, { actors: { worker: inState(state).machine } });
const throwing = { context: (old: { no: { such: object } }) => old.no.such };
const copying = { context: (old: object) => old };
const over = { type: 'final' };
const failing = (src: string, onDone: string) => ({ invoke: { src, onDone, onError: 'failed' } });

test.for<[string, LooseKind, LooseKind, string]>([
  [
    'a raised version without a migration',
    inState('open'),
    inState('open', { version: 2 }),
    'no migration',
  ],
  [
    'a migration that throws',
    inState('open'),
    inState('open', { version: 2, migrate: { 1: throwing } }),
    'has thrown',
  ],
  [
    'a removed `invoke` of an actor that remains',
    orders({ open: calling('charge') }, { actors }),
    inState('open', { actors }),
    "invocation of 'charge'",
  ],
  [
    'a step that has become a machine',
    invoking('charge', { actors }),
    invoking('charge', { actors: { charge: inState('open').machine } }),
    'another sort of logic',
  ],
  ['a renamed state of a spawned child', spawning('old'), spawning('new'), "the state 'old'"],
  [
    'a renamed state of an inline child',
    invoking(inState('old').machine),
    invoking(inState('new').machine),
    "the state 'old'",
  ],
  [
    'swapped steps to which only a failure leads back',
    orders(
      {
        a: failing('charge', 'b'),
        b: failing('ship', 'over'),
        failed: { on: { retry: 'a' } },
        over,
      },
      { actors },
    ),
    orders(
      {
        b: failing('ship', 'a'),
        a: failing('charge', 'over'),
        failed: { on: { retry: 'b' } },
        over,
      },
      { actors },
    ),
    'have changed places',
  ],
  [
    'swapped steps on both sides of the waiting entity',
    orders(
      { held: { on: { go: 'b' } }, a: calling('charge', 'held'), b: calling('ship', 'over'), over },
      { actors },
    ),
    orders(
      { held: { on: { go: 'a' } }, b: calling('ship', 'held'), a: calling('charge', 'over'), over },
      { actors },
    ),
    'have changed places',
  ],
])('a node is refused for %s, and `check` fails', async ([, before, after, cause]) => {
  const cluster = await rollout(before);
  await cluster.add('a');
  expect((await cluster.check(after)).ok).toBe(false);
  expect(await cluster.start('n2', after)).toContain(cause);
});

test.for<[string, object]>([
  ['is missing', {}],
  ['throws', { 1: throwing }],
])('an entity for which an earlier migration %s blocks no later deploy', async ([, migrate]) => {
  const cluster = await rollout(inState('open'));
  await cluster.add('a');
  await cluster.deploy(inState('open', { version: 2, migrate }), { ifIncompatible: 'serve' });
  const third = inState('open', { version: 3, migrate: { ...migrate, 2: copying } });
  expect(await cluster.start('n2', third)).toBe('starts');
});

test('an entity in a state that a rollback has removed blocks no later migration', async () => {
  const cluster = await rollout(inState('open'));
  await cluster.deploy(inState('review'));
  await cluster.add('a');
  await cluster.deploy(inState('open'));
  const second = inState('open', { version: 2, migrate: { 1: copying } });
  expect(await cluster.start('n2', second)).toBe('starts');
});

test('an entity of a rolled-back version blocks no fix of the old one, but that version must keep its state', async () => {
  const second = { version: 2, migrate: { 1: {} } };
  const cluster = await rollout(orders({ open: {}, spare: {} }));
  await cluster.deploy(orders({ spare: {}, open: {} }, second));
  await cluster.add('a');
  await cluster.deploy(orders({ open: {}, spare: {} }));
  expect(await cluster.deploy(inState('open', { migrate: { 2: {} } }))).toBe('starts');
  expect(await cluster.start('n2', inState('open', second))).toContain("the state 'spare'");
});

test("a version that returns with another conversion of a child's context is refused", async () => {
  const parent = (options = {}) =>
    invoking('worker', { actors: { worker: inState('open').machine }, ...options });
  const second = (worker: object) =>
    parent({ version: 2, migrate: { 1: { children: { worker } } } });
  const cluster = await rollout(parent());
  await cluster.deploy(second(copying));
  await cluster.add('a');
  await cluster.deploy(parent());
  const corrected = second({ context: () => ({ cents: 0 }) });
  expect(await cluster.start('n2', corrected)).toContain('was rolled back');
});

test('a rollback starts although it adds a migration, and restores a field that an entity lacks', async () => {
  const full = { config: { context: { plan: 'pro', limit: 1 } } };
  const cluster = await rollout(inState('open', full));
  await cluster.deploy(inState('open', { config: { context: { plan: 'pro' } } }));
  await cluster.add('a');
  expect(await cluster.deploy(inState('open', { ...full, migrate: { 2: {} } }))).toBe('starts');
});

test('a path in `ifMissing` leaves a value alone that is not an object', async () => {
  const cluster = await rollout(inState('open', { config: { context: { limits: null } } }));
  await cluster.add('a');
  const meta = { ifMissing: { 'limits.daily': 500 } };
  await cluster.deploy(inState('open', { config: { context: { limits: { daily: 1 } }, meta } }));
  const snapshot = await cluster.wait(cluster.on().get('a').snapshot());
  expect(snapshot).toHaveProperty('context', { limits: null });
});

test('the store keeps 1,000 hashes and one outline after 1,001 deploys', () => {
  let row = {};
  for (let at = 0; at <= 1_000; at += 1)
    row = new ServedCharts(definitionOf(inState(`open${at}`)), row, []).next;
  expect(row).toMatchObject({ '#hashes': { length: 1_000 }, '#outlines': { length: 1 } });
});

test('a careless change of the old version is refused beside a canary of a higher version', async () => {
  const cluster = await rollout(inState('open'));
  await cluster.add('a');
  await cluster.start('n2', inState('open', { version: 2, migrate: { 1: {} } }));
  expect(await cluster.start('n3', inState('unpaid'))).toContain("the state 'open'");
});

test('a migration may be corrected while its version has not been rolled back', async () => {
  const second = (migration: object) => inState('open', { version: 2, migrate: { 1: migration } });
  const cluster = await rollout(second(copying));
  await cluster.add('a');
  expect(await cluster.start('n2', second({ context: () => ({ cents: 0 }) }))).toBe('starts');
});
