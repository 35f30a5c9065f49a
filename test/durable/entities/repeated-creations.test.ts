/** Creations that wait behind a halted job do not run that job a second time. */
import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';
import { halted, LATER, type Refund } from './repeated-creations.fixtures.ts';

test('the event for dropped creations has the key and the count', async () => {
  const { site, add, resolve } = await halted();
  const events: unknown[] = [];
  site.sim.node('n1').cluster.events$.subscribe((event) => events.push(event));
  await add('a', 3);
  await site.run(resolve());
  expect(events).toMatchObject([
    {
      type: 'entity.troubled',
      code: 'CREATIONS_DROPPED',
      entity: 'refunds/r',
      error: { key: 'r', count: 3 },
    },
  ]);
});

test('a resolve that drops no creation reports nothing', async () => {
  const { site, resolve } = await halted();
  await site.run(resolve());
  expect(site.troubles).toEqual([]);
});

test('a waiting creation with a different input runs after the halted job is resolved', async () => {
  const { site, calls, add, resolve } = await halted();
  await add('a', 2);
  await add('b');
  await site.run(resolve());
  expect(calls).toEqual(['a', 'b']);
});

test('a creation that waits behind a posted event runs after the halted job is resolved', async () => {
  const { site, calls, add, refunds, resolve } = await halted();
  await site.run(refunds().get('r').post({ type: 'cancel' }));
  await add('a');
  await site.run(resolve());
  expect(calls).toEqual(['a', 'a']);
});

test.for(['resolve', 'forget'])(
  'a waiting creation runs if the halted job is abandoned with %s',
  async (way) => {
    const { site, calls, add, refunds } = await halted();
    await add('a');
    await site.run(refunds().resolve('r', 'unknown', { output: 1 }));
    if (way === 'forget') await site.run(refunds().forget('r'));
    else await site.run(refunds().resolve('r', 'refund', { error: 'never sent' }));
    expect(calls).toEqual(['a', 'a']);
  },
);

test.for([
  ['cancelled', 2],
  ['done', 1],
] as const)(
  'if a cancelled job is resolved and ends as %s, a waiting creation brings its number of runs to %i',
  async ([ending, count]) => {
    const keys = new Set<string>();
    const refund = async ({ key }: { key: string }) => {
      if (keys.add(key).size === 1) throw new Error('socket hang up');
    };
    const first = sequence().step('refund', refund, { retries: 4 });
    const machine = ending === 'done' ? first.done() : first.step('mail', async () => {}).done();
    const kind = defineKind({ name: 'refunds', machine });
    const site = await KindNode.start([kind]);
    await site.create(kind, 'r');
    await site.ask(kind, 'r', 'cancel');
    await site.sim.advance(60_000);
    await site.create(kind, 'r', undefined, LATER);
    await site.run(site.of(kind).resolve('r', 'refund', { output: 'found' }));
    expect((await site.snapshot(kind, 'r')).value).toBe('done');
    expect(keys.size).toBe(count);
  },
);

const chart = (refund: Refund, atMostOnce: boolean, entry = () => {}) =>
  machineWith(
    { refund: step(refund, { atMostOnce, retries: 0 }) },
    {
      initial: 'refunding',
      states: {
        refunding: {
          invoke: { id: 'refund', src: 'refund', input: { order: 'a' }, onDone: 'over' },
          on: { close: 'over', cancel: 'over' },
        },
        over: { type: 'final', entry },
      },
    },
  );

test.for([
  ['close', true, 1],
  ['cancel', true, 2],
  ['close', false, 2],
] as const)(
  'with a creation waiting, `retry` with the event %s (atMostOnce: %s) leads to %i calls in all',
  async ([type, atMostOnce, count]) => {
    const { site, calls, add, refunds } = await halted((refund) => chart(refund, atMostOnce));
    await add('a');
    expect(await site.run(refunds().retry('r', { event: { type } }))).toBe(true);
    expect(calls).toHaveLength(count);
  },
);

test('a waiting creation replaces an entity that halted in the entry action of its final state', async () => {
  let json = '{';
  const build = (refund: Refund) => chart(refund, true, () => JSON.parse(json));
  const { site, calls, add, refunds } = await halted(build, false);
  await add('a');
  json = '{}';
  await site.run(refunds().retry('r'));
  expect(calls).toEqual(['a', 'a']);
});
