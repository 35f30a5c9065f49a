/** A sequence's `cancel` event with `abort: true`. */
import * as v from 'valibot';
import { expect, onTestFinished, test } from 'vitest';
import { createActor } from 'xstate';
import { type EntitiesOf, entities } from '../../../src/durable/index.ts';
import type { StepOptions } from '../../../src/machine.ts';
import { createSimulation, testEntities } from '../../../src/testing/index.ts';
import { expose } from '../../../src/web/expose.ts';
import type { Schemas } from '../../../src/web/rules.ts';
import { KindNode } from '../entities/kind-node.ts';
import { ABORT, uploads } from './abort.fixtures.ts';

const REFUSED = Object.assign(new Error('429'), { delivered: 'no', retryable: true });
const stoppedAt = (sent: number) => ({ outcome: 'cancelled', step: 'upload', progress: { sent } });

async function started(options?: StepOptions) {
  const { calls, kind } = uploads(options);
  const site = await KindNode.start([kind]);
  await site.create(kind, 'u');
  return {
    site,
    calls,
    cancel: (abort?: unknown) => site.ask(kind, 'u', 'cancel', { abort }),
    retry: () => site.run(site.of(kind).retry('u', { event: ABORT })),
    outcome: () => site.run(site.of(kind).get('u').result()),
    state: async () => {
      await site.sim.advance(1_000);
      return (await site.snapshot(kind, 'u')).value;
    },
  };
}

test('`cancel` with `abort: true` aborts a running attempt, even after a plain `cancel` that is waiting for it', async () => {
  const { calls, cancel, state } = await started();
  for (const abort of [undefined, false, 'true']) await cancel(abort);
  expect([await state(), calls[0]?.signal.aborted]).toEqual(['upload', false]);
  await cancel(true);
  expect([await state(), calls[0]?.signal.reason.reason]).toEqual(['cancelled', 'cancelled']);
});

test.for([false, true])(
  '`cancel` with `abort: true` ends a job whose step is in a backoff, without another attempt (atMostOnce: %s)',
  async (atMostOnce) => {
    const { site, calls, cancel, state } = await started({ atMostOnce });
    calls[0]?.reject(REFUSED);
    expect(await state()).toBe('upload');
    await site.crash();
    await cancel(true);
    await site.sim.skip(30_000);
    expect([await state(), calls.length]).toEqual(['cancelled', 1]);
  },
);

test('the outcome of an aborted job contains the last report, even if it was not stored yet', async () => {
  const { calls, cancel, state, outcome } = await started({ reportMs: 500 });
  calls[0]?.report({ sent: 1 });
  await state();
  calls[0]?.report({ sent: 2 });
  await cancel(true);
  expect(await outcome()).toEqual(stoppedAt(2));
});

test('the last report stays out of the context, which a view may show to browsers', async () => {
  const { site, calls, cancel } = await started();
  calls[0]?.report({ sent: 1 });
  await cancel(true);
  const { context } = await site.snapshot(site.kinds[0] as never, 'u');
  expect(context.end).toEqual({ outcome: 'cancelled' });
});

test('a large report stays out of the outcome, since a parent may collect many', async () => {
  const { calls, cancel, outcome } = await started();
  calls[0]?.report({ error: new Error('x'.repeat(1_000)) });
  await cancel(true);
  expect(await outcome()).toStrictEqual({ outcome: 'cancelled' });
});

test('a job that is aborted in a backoff after a restart keeps the report of its failed attempt', async () => {
  const { site, calls, cancel, state, outcome } = await started();
  calls[0]?.report({ sent: 3 });
  calls[0]?.reject(REFUSED);
  await state();
  await site.crash();
  await cancel(true);
  expect([await outcome(), calls.length]).toEqual([stoppedAt(3), 1]);
});

test('a halted job that is aborted with `retry` keeps its last stored report', async () => {
  const { calls, retry, state, outcome } = await started({ retries: 0 });
  calls[0]?.report({ sent: 4 });
  await state();
  calls[0]?.reject(new Error('504'));
  await state();
  await retry();
  expect(await outcome()).toEqual(stoppedAt(4));
});

test('an aborted job that has reported nothing has neither `step` nor `progress` in its outcome', async () => {
  const { cancel, outcome } = await started();
  await cancel(true);
  expect(await outcome()).toStrictEqual({ outcome: 'cancelled' });
});

test('`cancel` with `abort: true` waits for a running `atMostOnce` attempt', async () => {
  const { calls, cancel, state } = await started({ atMostOnce: true });
  await cancel(true);
  expect([await state(), calls[0]?.signal.aborted]).toEqual(['upload', false]);
  calls[0]?.resolve(1);
  expect(await state()).toBe('done');
});

test.for([
  [false, 'cancelled'],
  [true, 'upload'],
] as const)(
  'with `atMostOnce: %s`, `retry` with an aborting `cancel` leaves a halted job in the state %s',
  async ([atMostOnce, expected]) => {
    const { calls, retry, state } = await started({ atMostOnce, retries: 0 });
    calls[0]?.reject(new Error('504'));
    await state();
    expect(String(await retry())).toContain(atMostOnce ? 'chartmesh resolve' : 'true');
    expect([await state(), calls.length]).toEqual([expected, 1]);
  },
);

test.for([false, true])(
  'an aborting `cancel` has the same outcome in `testEntities` and in plain XState (atMostOnce: %s)',
  async (atMostOnce) => {
    const { calls, kind, machine } = uploads({ atMostOnce });
    const { of, dispose } = await testEntities({
      kinds: [kind],
      steps: {
        upload: ({ signal, report }) =>
          new Promise((resolve, reject) => calls.push({ signal, report, resolve, reject })),
      },
    });
    const actor = createActor(machine).start();
    onTestFinished(async () => {
      actor.stop();
      await dispose();
    });
    const upload = await of(kind).create('u');
    await expect.poll(() => calls.length).toBe(2);
    for (const { report } of calls) report({ sent: 7 });
    actor.send(ABORT);
    await upload.ask(ABORT);
    for (const { resolve } of calls) resolve(1);
    const output = atMostOnce ? { outcome: 'done' } : stoppedAt(7);
    expect([await upload.result(), actor.getSnapshot().output]).toEqual([output, output]);
  },
);

test("`expose` accepts a rule for `cancel` with no data, with `abort`, or with the application's own fields", async () => {
  const { kind } = uploads();
  const sim = createSimulation({ nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(1_000);
  const served = entities(sim.node('n1').cluster, kind);
  await sim.settle(served.started);
  type Rule = Schemas<EntitiesOf<typeof kind>>['cancel'];
  const rules = [
    null,
    v.object({ abort: v.boolean() }),
    v.object({ reason: v.string() }),
  ] satisfies Rule[];
  for (const cancel of rules) {
    const allowed = { read: () => true, send: () => true, view: () => ({}) };
    expect(() => expose(served, { ...allowed, events: { cancel } })).not.toThrow();
  }
});

test('the node warns once of an `abort` that is not a boolean', async () => {
  const { site, cancel } = await started();
  for (const abort of [undefined, null, false]) await cancel(abort);
  expect(site.troubles).toEqual([]);
  for (const abort of ['true', 1]) await cancel(abort);
  expect(site.troubles).toEqual([expect.stringContaining('has the type string, so it aborts no')]);
});
