/** The console's `resolve` and `retry` for calls that must not be repeated. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { haltedAgain } from '../../src/console/actions/halted-again.ts';
import type { InstanceView } from '../../src/console/protocol/views.ts';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { step } from '../../src/machine.ts';
import { LocalNode } from '../support/local-node.ts';
import { consoleOf } from './client.ts';

test("the console's resolve names the `atMostOnce` step that remains unresolved, and only a confirmed retry calls that step again", async () => {
  const calls: string[] = [];
  const pay = step<void, string>(
    async ({ input, attempt }) => {
      calls.push(input);
      if (input === 'bob') await new Promise(() => {});
      if (attempt === 1) throw new Error('no response');
    },
    { atMostOnce: true, key: ({ input }) => `pay-${input}` },
  );
  const invoke = (id: string) => ({ id, src: 'pay', input: id, onDone: {} }) as const;
  const machine = setup({ actors: { pay } }).createMachine({
    invoke: [invoke('ann'), invoke('bob')],
  });
  const { cluster } = await LocalNode.start({ store: memoryStore() });
  const kind = defineKind({ name: 'orders', machine, history: { keepMs: 3_600_000 } });
  const order = await entities(cluster, kind).create('o');
  const halted = async () => (await order.snapshot())?.halted;
  await expect.poll(halted).toBeDefined();
  const place = { machine: 'entity:orders', key: 'o' };
  const act = (route: string, body: object) => consoleOf(cluster).api(route, place, { body });
  const resolve = (idempotencyKey: string) =>
    act('resolve', { step: 'bob', idempotencyKey, output: null });

  expect(await resolve('pay-ann')).toHaveProperty('noEffect');
  expect(await resolve('pay-bob')).toEqual({
    remark: expect.stringContaining('the outcome of the step "ann" is unknown'),
  });
  expect(await resolve('pay-bob')).toEqual({
    noEffect: expect.stringMatching(
      /ended. Earlier, the step bob was resolved with an output by \S+ at \d{4}-/,
    ),
  });
  await act('retry-many', { after: null, keys: ['o'] });
  expect([calls, await halted()]).toEqual([['ann', 'bob'], expect.stringMatching(/not repeated/)]);
  const { callsToConfirm } = await consoleOf(cluster).view<InstanceView>('instance', place);
  expect(callsToConfirm).toEqual([{ id: 'ann', key: 'pay-ann', attempt: 1 }]);
  expect(await act('retry', {})).toEqual({
    noEffect: expect.stringContaining('may have taken effect'),
  });
  const resolved = { id: 'bob', key: 'pay-bob', attempt: 1 };
  for (const confirmed of [[{ ...callsToConfirm[0], attempt: 0 }], [...callsToConfirm, resolved]]) {
    expect(await act('retry', { confirmed })).toEqual({
      noEffect: expect.stringMatching(/^No step was called, .* Earlier, the entity was retried/),
    });
  }
  expect(calls).toEqual(['ann', 'bob']);
  expect(await act('retry', { confirmed: callsToConfirm })).toEqual({ fate: 'wentOn' });
  expect(calls).toEqual(['ann', 'bob', 'ann']);
  expect(await act('retry', {})).toEqual({
    noEffect: expect.stringMatching(/not halted now. Earlier, the entity was retried by \S+ at /),
  });
});

test('a retry that ends in another halt says whether it has called a step', () => {
  const viewOf = (attempts: Record<string, number>) => {
    const work = Object.entries(attempts).map(([id, attempt]) => ({ id, key: id, attempt }));
    return { halted: 'no response', atMostOnceSteps: ['ann'], invocations: [{ work }] } as never;
  };
  const before = viewOf({ ann: 1, bob: 1 });
  expect(haltedAgain(before, before)?.noEffect).toMatch(/^No step was called/);
  expect(haltedAgain(before, viewOf({ ann: 2, bob: 1 }))?.remark).toMatch(
    /^The entity has called the step "ann", and halted again/,
  );
  expect(haltedAgain(before, viewOf({ ann: 1 }))).toEqual({
    remark: 'The entity has halted again: no response',
  });
});
