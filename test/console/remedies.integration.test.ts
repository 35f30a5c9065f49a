/** The console advises and offers only the actions that can help an entity. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import type { MachineView, Overview } from '../../src/console/protocol/views.ts';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { step } from '../../src/machine.ts';
import { LocalNode } from '../support/local-node.ts';
import { consoleOf } from './client.ts';

const RESOLVE =
  'An atMostOnce call may have taken effect. Ask the provider about each such entity, and record the outcome with Resolve on its page.';

/** Starts one kind for each entry, and halts its entity `a` with the same error. */
async function halted(atMostOnceByKind: Readonly<Record<string, boolean>>) {
  const { cluster } = await LocalNode.start({ store: memoryStore() });
  for (const [name, atMostOnce] of Object.entries(atMostOnceByKind)) {
    const hangUp = () => Promise.reject(new Error('socket hang up'));
    const pay = step(hangUp, atMostOnce ? { atMostOnce } : { retries: 0 });
    const machine = setup({ actors: { pay } }).createMachine({ invoke: { src: 'pay' } });
    const kind = entities(cluster, defineKind({ name, machine }));
    await kind.create('a');
    await expect.poll(() => kind.count({ status: 'halted' })).toBe(1);
  }
  return consoleOf(cluster);
}

test('the overview and the page of a kind advise Resolve for a halt in an `atMostOnce` call', async () => {
  const { view } = await halted({ payouts: true });
  const problems = [{ detail: RESOLVE, needsResolve: true }];
  expect(await view<Overview>('overview')).toMatchObject({ problems });
  expect(await view<MachineView>('machine', { machine: 'entity:payouts' })).toMatchObject({
    problems,
  });
});

test.each([
  [true, true, RESOLVE],
  [true, false, `${RESOLVE} For the others: Fix the cause, then retry.`],
  [false, false, 'Fix the cause, then retry.'],
])(
  'the advice for a cause in two kinds fits their steps, whose `atMostOnce` is %s and %s',
  async (payouts, refunds, detail) => {
    const { view } = await halted({ payouts, refunds });
    expect((await view<Overview>('overview')).problems).toMatchObject([{ detail }]);
  },
);
