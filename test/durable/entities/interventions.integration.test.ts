/** `resolve`, `retry` with an event, and the notes that they leave in the history. */
import { describe, expect, test } from 'vitest';
import { assign } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { isDefiniteFailure, type StepOptions, step } from '../../../src/machine.ts';
import { EntityNodes, fail } from './entity-nodes.ts';
import { KindNode, machineWith } from './kind-node.ts';

/** An order whose charge has an unknown outcome. With the default options it has halted. */
async function charging(options: StepOptions<unknown> = { retries: 0 }, hangs = false) {
  const attempts: number[] = [];
  const charge = step(async () => {
    attempts.push(attempts.length + 1);
    if (hangs) await new Promise(() => {});
    throw new Error('socket hang up');
  }, options);
  const log = assign({ log: ({ context, event }) => [...context.log, event.output ?? event.type] });
  const machine = machineWith(
    { charge },
    {
      context: { log: [] },
      initial: 'charging',
      on: { note: { actions: log }, bad: { actions: assign(fail) } },
      states: {
        charging: {
          meta: { defer: ['refund'] },
          invoke: {
            id: 'card',
            src: 'charge',
            onDone: [
              { guard: ({ event }) => event.output === 'bad', actions: assign(fail) },
              { target: 'paid', actions: log },
            ],
            onError: { guard: isDefiniteFailure, target: 'declined' },
          },
          on: { cancel: { target: 'cancelled', actions: log } },
          after: { 600000: 'expired' },
        },
        paid: { on: { refund: {}, again: 'charging' } },
        declined: {},
        cancelled: { on: { cancel: { actions: log } } },
        expired: {},
      },
    },
  );
  const kind = defineKind({ name: 'orders', machine, history: { keepMs: 1e9 } });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'o');
  const orders = () => site.of(kind);
  return {
    site,
    orders,
    attempts,
    resolve: (resolution: object, name = 'charge') =>
      site.run(orders().resolve('o', name, resolution, { by: 'ada' })),
    retry: (given: object) => site.run(orders().retry('o', given)),
    state: async () => {
      const { value, context, halted } = await site.snapshot(kind, 'o');
      return [value, ...context.log, ...(halted ? ['halted'] : [])];
    },
    history: (page?: object) => site.run(orders().get('o').history(page)),
  };
}

describe('`resolve`', () => {
  test.each(['charge', 'card'])(
    'completes a halted step that is addressed as %s, without another attempt',
    async (name) => {
      const { site, resolve, state, attempts } = await charging();
      expect(await state()).toEqual(['charging', 'halted']);
      expect(await resolve({ output: 'r-1' }, name)).toBe(undefined);
      await site.crash();
      expect([await state(), attempts]).toEqual([['paid', 'r-1'], [1]]);
    },
  );

  test('with an error counts as a definite failure', async () => {
    const { resolve, state } = await charging();
    await resolve({ error: 'no such payment' });
    expect(await state()).toEqual(['declined']);
  });

  test('ends a step that waits for its next attempt', async () => {
    const { site, resolve, state, attempts } = await charging({
      minDelayMs: 60_000,
      maxDelayMs: 60_000,
    });
    await resolve({ output: 'r-1' });
    await site.sim.advance(300_000);
    expect([await state(), attempts]).toEqual([['paid', 'r-1'], [1]]);
  });

  test('takes effect before an overdue timer and before waiting posts', async () => {
    const { site, orders, resolve, state } = await charging();
    await site.run(orders().get('o').post({ type: 'note' }));
    await site.sim.skip(700_000);
    await resolve({ output: 'r-1' });
    expect(await state()).toEqual(['paid', 'r-1', 'note']);
  });

  test('applies once and succeeds if the reply of its write is lost', async () => {
    const { site, resolve, state } = await charging();
    site.sim.store.loseReply('n1');
    expect(await resolve({ output: 'r-1' })).toBe(undefined);
    expect(await state()).toEqual(['paid', 'r-1']);
  });

  test('succeeds if its node dies after the write, and the entity then expires', async () => {
    let owner = '';
    const site = await EntityNodes.start(({ name }) => {
      const charge = step(
        async () => {
          owner = name;
          fail();
        },
        { retries: 0 },
      );
      const machine = machineWith(
        { charge },
        {
          initial: 'open',
          states: {
            open: { on: { pay: 'charging' } },
            charging: { invoke: { src: 'charge', onDone: 'paid' } },
            paid: { type: 'final' },
          },
        },
      );
      return [{ name: 'orders', machine, forgetAfterMs: 1 }];
    }, 2);
    await site.outcome(site.get('orders', 'o').ask({ type: 'pay' }));
    await site.sim.advance(1_000);
    const orders = site.of('orders', owner === 'n1' ? 'n2' : 'n1');
    site.sim.store.loseReply(owner);
    const resolving = orders.resolve('o', 'charge', { output: 'r-1' }, { timeoutMs: 60_000 });
    const outcome = resolving.catch((error) => error.reason);
    await site.sim.advance(20);
    site.sim.kill(owner);
    expect(await site.outcome(outcome)).toBe(undefined);
    expect(await site.outcome(orders.get('o').snapshot())).toBe(undefined);
  });

  test.each([
    ['an unknown step', 'chrage', 'r-1', 'unexpected', 'it waits for "card"'],
    ['an output for which the machine throws', 'charge', 'bad', 'threw', 'a bad event'],
  ])('refuses %s, and the entity stays halted', async (_, name, output, reason, text) => {
    const { resolve, state, attempts } = await charging();
    expect(await resolve({ output }, name)).toMatchObject({
      reason,
      cause: { message: expect.stringContaining(text) },
    });
    expect([await state(), attempts]).toEqual([['charging', 'halted'], [1]]);
  });

  test('refuses a step whose attempt is running', async () => {
    const { resolve, state } = await charging({ timeoutMs: 100_000 }, true);
    expect(await resolve({ output: 'r-1' })).toMatchObject({
      reason: 'unexpected',
      cause: { message: expect.stringContaining('is running') },
    });
    expect(await state()).toEqual(['charging']);
  });

  test.each([{}, { output: 1, error: 'no' }, { error: '' }, { error: new Error('no') }])(
    'refuses the outcome %j',
    async (resolution) => {
      const { resolve } = await charging();
      expect(await resolve(resolution)).toMatchObject({ name: 'InvalidEntityOptionError' });
    },
  );

  test('needs the invoke id if a step is invoked twice, and the entity stays halted until both are resolved', async () => {
    const charge = step(async () => fail(), { retries: 0 });
    const region = (id: string) => ({
      initial: 'charging',
      states: { charging: { invoke: { id, src: 'charge' as const, onDone: 'paid' } }, paid: {} },
    });
    const machine = machineWith(
      { charge },
      {
        type: 'parallel',
        states: { card: region('card'), bank: region('bank') },
      },
    );
    const kind = defineKind({ name: 'orders', machine });
    const site = await KindNode.start([kind]);
    await site.create(kind, 'o');
    const resolve = (name: string) => site.run(site.of(kind).resolve('o', name, { output: 1 }));
    expect(await resolve('charge')).toMatchObject({
      cause: { message: expect.stringContaining('2 steps are named "charge"') },
    });
    expect(await resolve('card')).toBe(undefined);
    expect(await site.snapshot(kind, 'o')).toMatchObject({
      value: { card: 'paid', bank: 'charging' },
      halted: expect.any(String),
    });
    await resolve('bank');
    const last = await site.snapshot(kind, 'o');
    expect([last.value, last.halted]).toEqual([{ card: 'paid', bank: 'paid' }, undefined]);
  });
});

describe('retry with an event', () => {
  const cancel = { event: { type: 'cancel' } };

  test('runs the event once and makes no new attempt, even if the reply to its write is lost', async () => {
    const { site, retry, state, attempts } = await charging();
    site.sim.store.loseReply('n1');
    expect(await retry(cancel)).toBe(true);
    expect([await state(), attempts]).toEqual([['cancelled', 'cancel'], [1]]);
  });

  test('does not send the event to an entity that is not halted', async () => {
    const { retry, state } = await charging({ minDelayMs: 60_000, maxDelayMs: 60_000 });
    expect([await retry(cancel), await state()]).toEqual([false, ['charging']]);
  });

  test.each([
    ['again', 'no_transition'],
    ['refund', 'unexpected'],
    ['bad', 'threw'],
  ])('fails for the event %s, and the entity stays halted', async (type, reason) => {
    const { retry, state, attempts } = await charging();
    expect(await retry({ event: { type } })).toMatchObject({ reason });
    expect([await state(), attempts]).toEqual([['charging', 'halted'], [1]]);
  });

  test('names resolve() as the remedy for an event that the state defers', async () => {
    const { retry } = await charging();
    expect(await retry({ event: { type: 'refund' } })).toMatchObject({
      message:
        'The call retry() for orders/o failed: the state defers "refund", so end the step with resolve(), and then send the event',
      retryable: false,
    });
  });

  test('cannot be combined with restart', async () => {
    const { retry } = await charging();
    expect(await retry({ ...cancel, restart: true })).toMatchObject({
      name: 'InvalidEntityOptionError',
    });
  });
});

describe('the history', () => {
  const halted = { type: 'halted', error: expect.stringContaining('socket hang up') };

  test('includes halts, retries and resolutions as notes, only with `notes: true`', async () => {
    const { site, retry, resolve, history } = await charging();
    await retry({ by: 'bob' });
    await site.crash();
    await resolve({ output: 'r-1' });
    const entries = (await history({ notes: true })) as { seq: number; notes: unknown[] }[];
    expect(entries.map(({ seq }) => seq)).toEqual([1, 2]);
    expect(entries[1]).toMatchObject({
      by: 'ada',
      notes: [
        { ...halted, at: expect.any(Date) },
        { type: 'retried', by: 'bob' },
        halted,
        { type: 'resolved', by: 'ada', step: 'charge' },
      ],
    });
    expect(await history()).toEqual(entries.map(({ notes: _, ...entry }) => entry));
  });

  test('keeps the last 20 notes between two transitions', async () => {
    const { retry, history } = await charging();
    for (let round = 1; round <= 12; round++) await retry({ by: `${round}` });
    await retry({ event: { type: 'cancel' }, by: 'last' });
    const [, { notes }] = (await history({ notes: true })) as [never, { notes: unknown[] }];
    expect(notes).toHaveLength(20);
    expect(notes.at(-1)).toMatchObject({ type: 'retried', by: 'last' });
  });
});

test('the snapshot of a halted entity shows its step as halted', async () => {
  const { site, orders } = await charging();
  expect(await site.run(orders().get('o').snapshot())).toMatchObject({
    steps: [{ id: 'card', status: 'halted' }],
  });
});
