/**
 * `retry(key, { failed: true })` resumes a failed job at the call that failed, or is refused and
 * changes nothing.
 */

import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { type AnyKind, defineKind, migrateAll } from '../../../src/durable/index.ts';
import { runEntity, sequence, step } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';
import { ALWAYS, Printer } from './failed-runs.fixtures.ts';

const kindOf = (machine: AnyKind['machine'], more: object = {}): AnyKind =>
  defineKind({ name: 'jobs', machine, ...more });

async function ran(kind: AnyKind, ...others: AnyKind[]) {
  const site = await KindNode.start([kind, ...others]);
  await site.create(kind, 'j');
  const state = () => site.snapshot(kind, 'j');
  const retry = (more = {}) => site.run(site.of(kind).retry('j', { failed: true, ...more }));
  const deploy = (machine: AnyKind['machine'], migration = {}) => {
    site.kinds = [kindOf(machine, { version: 2, migrate: { 1: migration } })];
    return site.crash();
  };
  const expectRefusal = async (text: string) => {
    const before = await state();
    const message = expect.stringMatching(`${text}.*reopen`);
    expect(await retry()).toMatchObject({ reason: 'unexpected', delivered: 'no', message });
    expect(await state()).toEqual(before);
  };
  return { site, jobs: () => site.of(kind), state, retry, deploy, expectRefusal };
}

test('each `retry` with `failed: true` gives the failed step all its retries and the same idempotency key, also after a crash', async () => {
  const printer = new Printer();
  const { site, state, retry } = await ran(kindOf(printer.job({ retries: 1, maxDelayMs: 1_000 })));
  expect(JSON.stringify(await state())).not.toContain('#2');
  expect(await retry({ failed: false })).toBe(false);
  expect(await retry()).toBe(true);
  await site.crash();
  printer.isDown = false;
  expect(await retry()).toBe(true);
  expect(await retry()).toBe(false);
  expect(printer.calls).toEqual(['#1 1', '#2 1', '#2 2', '#2 3', '#2 4', '#2 5', '#5 1']);
  expect((await state()).value).toBe('done');
});

test('`retry` with `failed: true` resumes an `each` at the failed item, from its last checkpoint', async () => {
  const seen: string[] = [];
  const machine = sequence()
    .each(
      'print',
      () => ['a', 'b', 'c'],
      async ({ input, key, progress, report }) => {
        seen.push(`${input} ${key.at(-1)} ${progress}`);
        report(7);
        if (seen.length === 2) throw new Error('jam');
        return input;
      },
      ALWAYS,
    )
    .done(({ print }) => print);
  const { retry, state } = await ran(kindOf(machine));
  await retry();
  expect(seen).toEqual(['a 1 undefined', 'b 2 undefined', 'b 2 7', 'c 4 undefined']);
  expect((await state()).output.value).toEqual(['a', 'b', 'c']);
});

test('`retry` with `failed: true` also resumes a halted job, and resolves to false for other machines and missing keys', async () => {
  const printer = new Printer();
  const machine = createMachine({ initial: 'failed', states: { failed: { type: 'final' } } });
  const chart = kindOf(machine, { name: 'charts' });
  const { site, retry } = await ran(kindOf(printer.job({ mayFail: false })), chart);
  printer.isDown = false;
  expect(await retry()).toBe(true);
  expect(printer.calls).toEqual(['#1 1', '#2 1', '#2 2', '#3 1']);
  await site.create(chart, 'c');
  for (const key of ['c', 'missing'])
    expect(await site.run(site.of(chart).retry(key, { failed: true }))).toBe(false);
  for (const bad of [{ failed: 'yes' }, { event: { type: 'cancel' } }])
    expect(await retry(bad)).toMatchObject({ name: 'InvalidEntityOptionError' });
});

test('the history names who called `retry` with `failed: true`', async () => {
  const kind = kindOf(new Printer().job(), { history: { keepMs: 3_600_000 } });
  const { site, jobs, retry } = await ran(kind);
  await retry({ by: 'ops' });
  const event = { type: 'chartmesh.reopen', to: ['print'], changes: {} };
  expect(await site.run(jobs().get('j').history())).toContainEqual(
    expect.objectContaining({ event, by: 'ops', from: 'failed', to: 'print' }),
  );
});

test('after `reopen`, `retry` with `failed: true` uses the new idempotency key', async () => {
  const printer = new Printer();
  const { site, jobs, retry } = await ran(kindOf(printer.job()));
  await site.run(jobs().reopen('j', { from: 'failed', to: 'print', accept: ['print', 'ship'] }));
  await retry();
  expect(printer.calls).toEqual(['#1 1', '#2 1', '#3 1', '#3 2']);
});

test.for([false, true])(
  '`retry` with `failed: true` keeps the idempotency key of a renamed step (after `migrateAll`: %s)',
  async (isRewritten) => {
    const printer = new Printer();
    const { site, deploy, retry } = await ran(kindOf(printer.job()));
    const names = { print: 'press' };
    await deploy(printer.job({ key: () => 'own' }, 'press'), { states: names, actors: names });
    for (const kind of isRewritten ? site.kinds : [])
      await site.sim.settle(migrateAll(kind, { store: site.sim.store }));
    await retry();
    expect(printer.calls).toEqual(['#1 1', '#2 1', '#2 2']);
  },
);

test.for<[string, (printer: Printer) => AnyKind['machine'], object?]>([
  [
    'no longer has the step "print"; if it was renamed, add a migration of `states` and `actors`',
    (printer) => printer.job({}, 'press'),
  ],
  ['no idempotency key', (printer) => printer.job(), { actors: { print: null } }],
  ['has atMostOnce', (printer) => printer.job({ mayFail: true, atMostOnce: true })],
  [
    '`render` a second time',
    ({ pass }) => sequence().step('print', pass).step('render', pass).done(),
  ],
  [
    'a result of `proof`; if the part is new, give it `ifPassed`',
    ({ pass }) => sequence().step('proof', pass).step('print', pass).done(),
  ],
])(
  '`retry` with `failed: true` is refused after an incompatible edit of the sequence, with a message that contains: %s',
  async ([text, build, migration]) => {
    const printer = new Printer();
    const { deploy, expectRefusal } = await ran(kindOf(printer.job()));
    await deploy(build(printer), migration);
    await expectRefusal(text);
    expect(printer.calls).toHaveLength(2);
  },
);

test('if the input selector throws during `retry` with `failed: true`, the job stays failed and keeps its idempotency key', async () => {
  const printer = new Printer();
  let json = '{}';
  const machine = sequence()
    .invoke('print', () => JSON.parse(json), step(printer.print, { retries: 0 }), {
      mayFail: 'always',
    })
    .done();
  const { retry } = await ran(kindOf(machine));
  json = '{';
  expect(await retry()).toMatchObject({ reason: 'threw', cause: { name: 'SyntaxError' } });
  json = '{}';
  expect(await retry()).toBe(true);
  expect(printer.calls).toEqual(['#1 1', '#1 2']);
});

test('`retry` with `failed: true` is refused for an `atMostOnce` step, even after a deploy removes the option', async () => {
  const decline = () => Promise.reject(Object.assign(new Error('no'), { retryable: false }));
  const job = (atMostOnce: boolean) =>
    sequence().step('pay', decline, { mayFail: true, atMostOnce }).done();
  const { deploy, expectRefusal } = await ran(kindOf(job(true)));
  await expectRefusal('has atMostOnce');
  await deploy(job(false));
  await expectRefusal('no idempotency key');
});

test.for(['cancel', 'resolve'])(
  '`retry` with `failed: true` is refused for a job that was given up with %s',
  async (way) => {
    const printer = new Printer();
    const { site, jobs, retry, expectRefusal } = await ran(kindOf(printer.job({ retries: 4 })));
    await site.sim.advance(60_000);
    await retry();
    if (way === 'cancel') await site.run(jobs().get('j').ask({ type: 'cancel' }));
    else await site.run(jobs().resolve('j', 'print', { error: 'printed elsewhere' }));
    await site.sim.advance(60_000);
    await expectRefusal(way);
  },
);

test('`retry` with `failed: true` is refused for a failed child job, and for its parent', async () => {
  const child = kindOf(new Printer().job(), { name: 'children' });
  const run = runEntity('children', { cancel: null });
  const parent = kindOf(
    sequence()
      .invoke('run', () => ({ key: 'c', input: {} }), run)
      .done(),
  );
  const { site, expectRefusal } = await ran(parent, child);
  await expectRefusal('calls another entity');
  expect(String(await site.run(site.of(child).retry('c', { failed: true })))).toContain('parent');
});
