/** Creations that wait behind a halted job do not run that job a second time. */
import { expect, test } from 'vitest';
import { type AnyKind, defineKind } from '../../../src/durable/index.ts';
import { sequence, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

const LATER = { wait: false, ifExists: 'replaceFinished' };
type Refund = (args: { input: { order: string } }) => Promise<string>;
const once = (refund: Refund) =>
  sequence<{ order: string }>().step('refund', refund, { atMostOnce: true }).done();

/** The refund of the order `a` halts, by default because its first call gets no response. */
async function halted(build: (refund: Refund) => AnyKind['machine'] = once, isLost = true) {
  const calls: string[] = [];
  const machine = build(async ({ input }) => {
    if (calls.push(input.order) === 1 && isLost) throw new Error('socket hang up');
    return 'refunded';
  });
  const kind = defineKind({ name: 'refunds', machine });
  const site = await KindNode.start([kind]);
  const refunds = () => site.of(kind);
  const add = (order: string, length = 1) =>
    site.run(Promise.all(Array.from({ length }, () => refunds().create('r', { order }, LATER))));
  await add('a');
  expect((await site.snapshot(kind, 'r')).halted).toEqual(expect.any(String));
  const resolve = () => refunds().resolve('r', 'refund', { output: 'found' });
  return { site, kind, calls, refunds, add, resolve };
}

test.for([1, 256, 257, 600])(
  '`resolve` of a halted job drops %i waiting creations with the same input, and reports them',
  { tags: 'slow' },
  async (count) => {
    const { site, calls, add, resolve } = await halted();
    await add('a', count);
    expect(await site.run(resolve())).toBeUndefined();
    expect(calls).toEqual(['a']);
    expect(await site.letters()).toEqual([]);
    const reported = site.troubles.map((text) => Number(/(\d+) waiting creation/.exec(text)?.[1]));
    expect(reported).toEqual({ 1: [1], 256: [256], 257: [255, 2], 600: [510, 90] }[count]);
    await add('a');
    expect(calls).toEqual(['a', 'a']);
  },
);

test.for([
  [256, 'replaceFinished', 1],
  [300, 'replaceFinished', 1],
  [300, 'keep', 1],
] as const)(
  "after a halted job is forgotten, %i waiting creations with `ifExists: '%s'` start %i runs",
  { tags: 'slow' },
  async ([length, ifExists, runs]) => {
    const { site, calls, refunds } = await halted();
    const add = () => refunds().create('r', { order: 'b' }, { wait: false, ifExists });
    await site.run(Promise.all(Array.from({ length }, add)));
    await site.run(refunds().forget('r'));
    expect(calls.slice(1)).toHaveLength(runs);
  },
);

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

test.for([false, true])(
  'a `retry` that completes a halted job drops its 300 waiting creations (first call failed: %s)',
  { tags: 'slow' },
  async (isLost) => {
    let json = '{';
    const build = (refund: Refund) =>
      sequence<{ order: string }>()
        .step('refund', refund, { retries: 0 })
        .done(() => JSON.parse(json));
    const { site, calls, add, refunds } = await halted(build, isLost);
    await add('a', 300);
    json = '{}';
    expect(await site.run(refunds().retry('r', {}))).toBe(true);
    expect(calls).toHaveLength(isLost ? 2 : 1);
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

test('a crash during `resolve` leaves the job either resolved without its waiting creations, or still halted with at least one', {
  tags: 'slow',
}, async () => {
  const outcomes = new Set<string>();
  for (let afterMs = 0; afterMs < 12; afterMs += 1) {
    const { site, kind, calls, add, refunds, resolve } = await halted();
    await add('a', 300);
    resolve().catch(() => {});
    await site.sim.advance(afterMs);
    await site.crash();
    const { status } = await site.snapshot(kind, 'r');
    await site.run(refunds().forget('r'));
    outcomes.add(`${status}: ${calls.length > 1 ? 'runs again' : 'one call'}`);
  }
  expect([...outcomes]).toEqual(['active: runs again', 'done: one call']);
});
