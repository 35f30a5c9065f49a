/** An action runs after the state is stored, so it must not change the context in place. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { KindNode } from './kind-node.ts';

const initial = () => ({
  seats: 13,
  bids: [{ cents: 7 }, { cents: 5 }],
  numbers: Array.from({ length: 12_000 }, (_, n) => n),
  tags: new Set(['a']),
  prices: new Map([['a', { cents: 1 }]]),
  at: new Date(0),
  bytes: Uint8Array.of(1),
});
type Context = ReturnType<typeof initial>;
type Change = (context: Context, self: { send(event: { type: string }): void }) => unknown;

/** Runs the action `change` once, after it has run twenty times without doing anything. */
async function after(change: Change) {
  const push = assign(({ context }) => ({ seats: context.bids.push({ cents: 9 }) }));
  const machine = createMachine(
    { context: initial, on: { go: { actions: 'change' }, push: { actions: push as never } } },
    { actions: { change: ({ context, event, self }) => event.isLast && change(context, self) } },
  );
  const kind = defineKind({ name: 'shows', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 's');
  for (let n = 0; n < 20; n += 1) await site.sim.settle(site.of(kind).get('s').ask({ type: 'go' }));
  await site.ask(kind, 's', 'go', { isLast: true });
  return { ...(await site.snapshot(kind, 's')), troubles: site.troubles };
}

const CHANGES = "The action 'shows:change' changes the context in place";

test.each<[string, Change]>([
  ['a field', (context) => Object.assign(context, { seats: 12 })],
  ['a new field', (context) => Object.assign(context, { sold: 1 })],
  ['the length of an array', ({ bids }) => bids.pop()],
  ['an item of a large array', ({ numbers }) => numbers.fill(0, 11_999)],
  ['an object in an array', ({ bids }) => Object.assign(bids[0] ?? {}, { cents: 0 })],
  [
    'a field before it sends an event',
    (context, self) => [context.seats--, self.send({ type: 'push' })],
  ],
  ['a set', ({ tags }) => tags.add('b')],
  ['an object in a map', ({ prices }) => Object.assign(prices.get('a') ?? {}, { cents: 0 })],
  ['a date', ({ at }) => at.setTime(1)],
  ['a byte', ({ bytes }) => bytes.fill(2)],
])(
  'an action that changes %s halts the entity, which keeps its stored context',
  async (_, change) => {
    const { halted, context } = await after(change);
    expect(JSON.stringify(halted)).toContain(CHANGES);
    expect(context).toEqual(initial());
  },
);

test('after the action has become an assign, `repair` stores the lost change and resumes the entity', async () => {
  const kindWith = (sell: unknown) =>
    defineKind({
      name: 'shows',
      machine: createMachine(
        { context: { seats: 13 }, on: { go: { actions: 'sell' } } },
        { actions: { sell: sell as never } },
      ),
    });
  const kind = kindWith(({ context }: { context: { seats: number } }) => context.seats--);
  const site = await KindNode.start([kind]);
  await site.create(kind, 's');
  await site.ask(kind, 's', 'go');
  expect((await site.snapshot(kind, 's')).halted).toContain('but `repair` can');
  site.kinds = [kindWith(assign(({ context }) => ({ seats: context.seats - 1 })))];
  await site.crash();
  await site.run(site.of(kind).repair('s', { seats: 12 }));
  await site.ask(kind, 's', 'go');
  const { halted, context } = await site.snapshot(kind, 's');
  expect([halted, context]).toEqual([undefined, { seats: 11 }]);
  expect(site.troubles).toEqual([expect.stringContaining("skips its pending action 'sell'")]);
});

test('an action that only sorts an array causes a warning', async () => {
  const { halted, troubles } = await after(({ bids }) => bids.sort((a, b) => a.cents - b.cents));
  expect(halted ?? null).toBe(null);
  expect(troubles).toEqual([expect.stringContaining(CHANGES)]);
});

test.each<[string, Change]>([
  ['sends an event whose assign pushes to an array', (_, self) => self.send({ type: 'push' })],
  ['replaces a value with an equal one', (context) => Object.assign(context, { at: new Date(0) })],
])('an action that %s neither halts the entity nor causes a warning', async (_, change) => {
  const { halted, troubles } = await after(change);
  expect([halted ?? null, troubles]).toEqual([null, []]);
});
