/**
 * The features that keep the state of a room (such as a game) during a deploy, or that warn early
 * that it would be lost.
 */
import { describe, expect, test } from 'vitest';
import { assign, createMachine, raise, sendTo } from 'xstate';
import { created, keep, zeros } from './games.fixtures.ts';
import { add, fail, follow } from './site.ts';

class Deck {}
const later = (type: string) => raise({ type }, { delay: 100 });
const REMATCH = { ifExists: 'replaceFinished' } as const;

describe('the early check whether a room’s state could move to another node', () => {
  const cycle = () => {
    const seat = {};
    return Object.assign(seat, { next: seat });
  };
  const deal = keep(() => new Deck());

  test.for([
    ['an instance', deal, 'context.kept is an instance of Deck'],
    ['a function', keep(() => fail), 'context.kept is a function'],
    ['a cycle', keep(cycle), 'context.kept.next is a circular reference'],
    ['an instance in a final state', { ...deal, target: 'sold' }, 'context.kept is an instance'],
  ] as const)('refuses each ask that keeps %s, so the room survives', async ([, go, cause]) => {
    const actions = [...add, go.actions, later('add')];
    const { sim, lots, ask, deploy } = await created({ on: { go: { ...go, actions } } });
    for (const _ of zeros(15)) expect(await ask('go')).toBe('not_storable, no');
    await expect(sim.settle(lots.get('vase').ask({ type: 'go' }))).rejects.toThrow(cause);
    await deploy();
    expect(await ask('add')).toBe(1);
  });

  test('refuses such an ask after ten of its type that have thrown', async () => {
    const guard = ({ event }: { event: { isFine?: true } }) => event.isFine ?? fail('malformed');
    const { ask } = await created({ on: { go: { guard, ...deal } } });
    for (const _ of zeros(10)) await ask('go');
    expect(await ask('go', { isFine: true })).toBe('not_storable, no');
  });

  test('undoes only the transition of a child that keeps an instance', async () => {
    const child = createMachine({ context: {}, on: { deal } });
    const go = { actions: [...add, sendTo('child', { type: 'deal' })] };
    const invoke = { id: 'child', src: 'child' };
    const { ask, deploy } = await created({ invoke, on: { go } }, { child });
    expect(await ask('go')).toBe('not_storable, yes');
    await deploy();
    expect(await ask('add')).toBe(2);
  });

  test('accepts asks in a room that already contains an instance', async () => {
    const { ask, warned } = await created({ on: { deal }, entry: later('deal') });
    await warned();
    expect(await ask('add')).toBe(1);
  });

  test.for([
    ['an instance', deal, 'context.kept is an instance of Deck'],
    ['a function', keep(() => fail), 'context.kept is a function'],
    ['a cycle', keep(cycle), 'context.kept.next is a circular reference'],
    [
      'inline logic',
      { actions: assign({ kept: ({ spawn }) => spawn(createMachine({})) }) },
      'setup',
    ],
    ['a final state', { ...deal, target: 'sold' }, 'context.kept is an instance of Deck'],
  ] as const)(
    'warns with the cause, but still accepts a delayed event, in the case of %s',
    async ([, go, cause]) => {
      const { warned } = await created({ on: { go }, entry: later('go') });
      const warnings = await warned();
      expect(warnings).toEqual([expect.stringMatching(/CANNOT_MOVE.*lots.vase.*its next move/)]);
      expect(warnings[0]).toContain(cause);
    },
  );

  test.for([
    ['a raised event', raise({ type: 'deal' }), 1],
    ['a delayed event', raise({ type: 'deal' }, { delay: 100 }), 1],
    ['the event of a child', sendTo('child', { type: 'deal' }), 1],
    ['no eleventh event of a type', deal.actions, 0],
  ] as const)('runs after %s', async ([, actions, count]) => {
    const go = [
      { guard: ({ event }: { event: { isLast?: true } }) => event.isLast, actions },
      keep(() => 0),
    ];
    const child = createMachine({ context: {}, on: { deal } });
    const { ask, warned } = await created(
      { invoke: { id: 'child', src: 'child' }, on: { go, deal } },
      { child },
    );
    for (const _ of zeros(10)) await ask('go');
    await ask('go', { isLast: true });
    expect(await warned()).toHaveLength(count);
  });

  test('does not keep an ask pending after the room has dropped its `replyTo`', async () => {
    const on = { wait: { actions: assign({ kept: ({ event }) => event }) } };
    const { ask } = await created({ on, after: { 500: keep(() => null) } });
    expect(await ask('wait')).toBeUndefined();
  });
});

test.for([
  ['an instance', () => new Deck()],
  ['too many values', () => zeros(65_000)],
  ['too many bytes', () => 'x'.repeat(4_200_000)],
] as const)(
  '`list` omits only the context field that contains %s, and warns once',
  async ([, value]) => {
    const { sim, lots, keys, warned } = await created({
      on: { go: keep(value) },
      entry: later('go'),
    });
    await warned();
    expect((await sim.settle(lots.list())).map(({ context }) => context)).toEqual([{ n: 0 }]);
    await warned();
    await keys();
    expect((await warned()).filter((text) => text.includes('FIELDS_OMITTED'))).toEqual([
      expect.stringContaining('"lots/vase" is listed without "context.kept"'),
    ]);
  },
);

describe('`create` with `ifExists`:', () => {
  test('concurrent calls with `replaceFinished` replace a finished room with a single new room', async () => {
    const { sim, lots } = await created();
    const seen = follow(lots.get('vase'));
    await sim.until(() => seen.length > 0);
    const closed = lots.get('vase').ask({ type: 'close' });
    const joins = [1, 2, 3].map(async (by) =>
      (await lots.create('vase', { by }, REMATCH)).ask({ type: 'add' }),
    );
    expect(await sim.settle(Promise.all([closed, ...joins]))).toEqual([undefined, 1, 2, 3]);
    expect(seen).toEqual([0, 0, 'complete']);
  });

  test('a finished room is kept with `keep`, and also with `replaceFinished` if the new room throws at its start', async () => {
    const { lots, ask, outcome } = await created({
      context: ({ input }: { input: unknown }) => input ?? fail('no input'),
    });
    await ask('close');
    expect(await outcome(lots.create('vase', { n: 5 }, { ifExists: 'keep' }))).toMatchObject({
      key: 'vase',
    });
    expect(await outcome(lots.create('vase', null, REMATCH))).toBe('threw, no');
    expect(await ask('add')).toBe('finished, no');
  });

  test('an unknown value is refused with `INVALID_ARGUMENT`', async () => {
    const { lots } = await created();
    // @ts-expect-error
    const call = lots.create('vase', {}, { ifExists: 'replace' });
    await expect(call).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', path: 'ifExists' });
  });
});

test('a `replyTo` that is stored but never answered causes one warning when the ask times out, and none when it is aborted', async () => {
  const on = { say: { actions: assign({ lines: ({ event }) => [{ ...event }] }) } };
  const { sim, lots, ask, outcome, warned } = await created({ on });
  const caller = new AbortController();
  sim.clock.setTimeout(() => caller.abort(), 100);
  await outcome(lots.get('vase').ask({ type: 'say' }, { signal: caller.signal }));
  expect(await warned()).toEqual([]);
  for (const _ of zeros(2)) {
    expect(await ask('say')).toContain('timeout');
    expect(await warned()).toEqual([
      expect.stringMatching(/UNANSWERED_ASK.*"say".*context.lines\[0].replyTo/),
    ]);
  }
});

test('maxIterations refuses an event whose `always` never settles', async () => {
  const states = {
    open: { on: { go: 'ping' } },
    ping: { always: 'pong' },
    pong: { always: 'ping' },
  };
  const { ask, keys } = await created({ options: { maxIterations: 1_000 }, states });
  expect(await ask('go')).toBe('threw, no');
  expect(await keys({ in: 'open' })).toEqual(['vase']);
});
