/** Steps that change their input in place. */
import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { type StepArgs, sequence, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

type Input = { users: { isSent?: boolean }[] };

async function served(send: (args: StepArgs<Input>) => unknown) {
  const kind = defineKind({ name: 'jobs', machine: sequence<Input>().step('send', send).done() });
  return { kind, site: await KindNode.start([kind]) };
}

test.for([2, 20_000])(
  'a successful step that changes its input of %i items in place is reported once',
  async (length) => {
    const { site, kind } = await served(({ input }) => void input.users.pop());
    for (const key of ['a', 'b']) await site.create(kind, key, { users: Array(length).fill(0) });
    expect(site.troubles).toEqual([
      expect.stringMatching(/'send' changes input\.users in place.*copy.*`report`/),
    ]);
  },
);

test('a failed attempt that changed its input in place is reported even after many clean runs, and its retry sees the change', async () => {
  const { site, kind } = await served(({ input: { users } }) => {
    if (!users[1] || users[1].isSent) return;
    users[1].isSent = true;
    throw new Error('503');
  });
  for (let n = 0; n < 11; n += 1) await site.create(kind, `k${n}`, { users: [{}] });
  expect(site.troubles).toEqual([]);
  await site.create(kind, 'j', { users: [{}, {}] });
  expect(site.troubles).toEqual([expect.stringContaining('changes input.users[1].isSent in')]);
  expect((await site.snapshot(kind, 'j')).value).toBe('done');
});

test('a step of a machine that changes its input in place is reported, even if the input contains an actor reference', async () => {
  const charge = step<void, { amount: number }>(async ({ input }) => {
    input.amount *= 100;
  });
  const input = ({ self }: { self: unknown }) => ({ self, amount: 5 });
  const machine = machineWith({ charge }, { invoke: { id: 'charge', src: 'charge', input } });
  const kind = defineKind({ name: 'orders', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'o');
  expect(site.troubles).toEqual([expect.stringContaining("'charge' changes input.amount in")]);
});
