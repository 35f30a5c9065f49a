/** A sequence's `cancel` event with `abort: true`. */
import * as v from 'valibot';
import { expect, onTestFinished, test } from 'vitest';
import { createActor } from 'xstate';
import { defineKind, type EntitiesOf, entities } from '../../../src/durable/index.ts';
import { type StepOptions, sequence } from '../../../src/machine.ts';
import { createSimulation, type Scenario, testEntities } from '../../../src/testing/index.ts';
import { expose } from '../../../src/web/expose.ts';
import type { Schemas } from '../../../src/web/rules.ts';
import { outcomeOn } from '../../testing/explore/engines.ts';
import { KindNode } from '../entities/kind-node.ts';

const ABORT = { type: 'cancel', abort: true } as const;
const REFUSED = Object.assign(new Error('429'), { delivered: 'no', retryable: true });

function uploads(options: StepOptions = {}) {
  const calls: { signal: AbortSignal; resolve(value: 1): void; reject(error: Error): void }[] = [];
  const machine = sequence()
    .step(
      'upload',
      ({ signal }) => new Promise((resolve, reject) => calls.push({ signal, resolve, reject })),
      { minDelayMs: 20_000, maxDelayMs: 20_000, ...options },
    )
    .done();
  return { calls, machine, kind: defineKind({ name: 'uploads', machine }) };
}

async function started(options?: StepOptions) {
  const { calls, kind } = uploads(options);
  const site = await KindNode.start([kind]);
  await site.create(kind, 'u');
  return {
    site,
    calls,
    cancel: (abort?: unknown) => site.ask(kind, 'u', 'cancel', { abort }),
    retry: () => site.run(site.of(kind).retry('u', { event: ABORT })),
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
        upload: ({ signal }) =>
          new Promise((resolve, reject) => calls.push({ signal, resolve, reject })),
      },
    });
    const actor = createActor(machine).start();
    onTestFinished(async () => {
      actor.stop();
      await dispose();
    });
    const upload = await of(kind).create('u');
    await expect.poll(() => calls.length).toBe(2);
    actor.send(ABORT);
    await upload.ask(ABORT);
    for (const { resolve } of calls) resolve(1);
    const output = { outcome: atMostOnce ? 'done' : 'cancelled' };
    expect([await upload.result(), actor.getSnapshot().output]).toEqual([output, output]);
  },
);

test.for([false, true])(
  '`explore` finds an aborted job whose call took effect, unless the step has `atMostOnce` (atMostOnce: %s)',
  { tags: 'slow' },
  async (atMostOnce) => {
    const { kind } = uploads({ atMostOnce });
    const scenario: Scenario<typeof kind, { isUploaded: boolean }> = {
      kinds: [kind],
      world: () => ({ isUploaded: false }),
      steps: { upload: (_, { world }) => void Object.assign(world, { isUploaded: true }) },
      start: async ({ of, may }) => {
        const upload = await of(kind).create('u');
        may('abort', () => upload.ask(ABORT));
      },
      atEnd: {
        honest: ({ world, state }) => !world.isUploaded || state(kind, 'u')?.value !== 'cancelled',
      },
    };
    const quick = await outcomeOn('quick', scenario as never, ['uploads/u'], { faults: 1 });
    const full = await outcomeOn('full', scenario as never, ['uploads/u'], { faults: 1 });
    expect(quick).toEqual({ ...full, fallback: null });
    expect(quick.verdict.invariant).toBe(atMostOnce ? undefined : 'honest');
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
