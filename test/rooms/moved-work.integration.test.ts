/**
 * What happens to the children, delays and invocations of a room when a deploy moves it to another
 * node.
 */
import { describe, expect, test } from 'vitest';
import {
  type AnyActorRef,
  assign,
  createActor,
  createMachine,
  fromCallback,
  fromPromise,
  raise,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import { loadComparison } from '../../campaigns/moves/load.mjs';
import { reply } from '../../src/machine.ts';
import { counter, fail, site } from './site.ts';

const round = createMachine({
  initial: 'on',
  states: { on: { after: { 10000: 'over' } }, over: { type: 'final' } },
});
const actors = {
  round,
  open: fromPromise(async () => ({ close() {} })),
  referee: fromCallback(() => {}),
};
const plus = (by: number) => ({ actions: assign({ n: ({ context }) => context.n + by }) });
const kindOf = (open: object) => ({ machine: counter({ states: { open, paused: {} } }, actors) });

async function created(open: object) {
  const all = await site(kindOf(open));
  expect(await all.create()).toBe('created');
  const countAfter = async (ms: number) => {
    await all.sim.advance(ms);
    return (await all.context())?.n;
  };
  return { ...all, countAfter };
}

test('generated machines behave alike as rooms, as entities and in XState', {
  timeout: 120_000,
}, async () => {
  const { compare, generated } = await loadComparison();
  expect(await compare([1, 2, 3, 5, 7, 8, 9, 11].map(generated))).toEqual({
    differences: [],
    comparisons: 144,
    cutShort: 0,
  });
});

test('generated machines behave alike at a latency of 300 ms, although nodes pause during the moves', {
  timeout: 120_000,
}, async () => {
  const { compare, generated } = await loadComparison();
  expect(await compare([1, 2, 3, 5].map(generated), 35)).toEqual({
    differences: [],
    comparisons: 72,
    cutShort: 0,
  });
});

describe('the children of a room', () => {
  test('that have no id move with the room, and are removed when they finish', async () => {
    let room: AnyActorRef | undefined;
    const keep = ({ self }: { self: AnyActorRef }) => {
      room = self;
    };
    const { ask, deploy, countAfter } = await created({
      entry: [spawnChild(round), spawnChild('round')],
      on: {
        refused: { actions: [spawnChild('round'), assign(() => fail('no seat'))] },
        stopped: {
          actions: [
            spawnChild('round', { systemId: 'brief' }),
            stopChild(({ system }) => system.get('brief')),
          ],
        },
        'xstate.done.actor.*': { actions: [plus(1).actions, keep] },
      },
    });
    expect([await ask('refused'), await ask('stopped')]).toEqual(['threw, no', undefined]);
    await deploy();
    expect(await countAfter(12_000)).toBe(2);
    expect(room?.getSnapshot().children).toEqual({});
  });

  test('that were stopped keep their id and status after a move, and receive no events', async () => {
    const seat = ({ context }: { context: { seats: Map<string, AnyActorRef> } }) =>
      context.seats.get('red') as AnyActorRef;
    const { ask, deploy, countAfter } = await created({
      entry: assign({ seats: ({ spawn }) => new Map([['red', spawn(round, { id: 'ann' })]]) }),
      on: {
        leave: { actions: stopChild(seat) },
        call: {
          actions: [
            sendTo(seat, { type: 'add' }),
            reply((facts: Parameters<typeof seat>[0]) => [
              seat(facts).id,
              seat(facts).getSnapshot().status,
            ]),
          ],
        },
        add: plus(1),
      },
    });
    await ask('leave');
    await deploy();
    expect([await ask('leave'), await ask('call'), await countAfter(0)]).toEqual([
      undefined,
      ['ann', 'stopped'],
      0,
    ]);
  });

  test('trigger `onSnapshot` again after a move, so that the new process can fill its caches', async () => {
    const { deploy, countAfter } = await created({ invoke: { src: 'round', onSnapshot: plus(1) } });
    await deploy();
    expect(await countAfter(0)).toBe(2);
  });
});

test.each([
  ['inline logic', spawnChild(fromCallback(() => {})), 'give that logic a name in `setup`'],
  ['an output that is no data', spawnChild('open', { id: 'file' }), 'output.close'],
  ['a replaced child', spawnChild('round', { id: 'first' }), 'will lose its child "first"'],
  [
    'an actor of the process',
    assign({ other: () => createActor(round, { id: 'other' }) }),
    'reference to the actor "other"',
  ],
])(
  'even without a deploy, a room causes a `CANNOT_MOVE` warning for %s',
  async (_, actions, text) => {
    const entry = spawnChild('round', { id: 'first' });
    const { ask, countAfter, warnings } = await created({ entry, on: { join: { actions } } });
    await ask('join');
    expect(await countAfter(100)).toBe(0);
    expect(warnings).toEqual([expect.stringMatching(`^CHARTMESH_CANNOT_MOVE.*${text}`)]);
  },
);

test.each([2, 'turn.blue'])(
  'a history state still restores a state with the custom id %s after the room has moved',
  async (id) => {
    const states = {
      red: { on: { next: 'blue' } },
      blue: { id, on: { add: plus(1) } },
      last: { type: 'history' },
    };
    const { ask, deploy, countAfter } = await created({
      initial: 'on',
      states: {
        on: { initial: 'red', states, on: { pause: 'off' } },
        off: { on: { resume: 'on.last' } },
      },
    });
    for (const type of ['next', 'pause']) await ask(type);
    await deploy();
    for (const type of ['resume', 'add']) await ask(type);
    expect(await countAfter(0)).toBe(1);
  },
);

describe('a pending delay of a room', () => {
  test.each([15_000, 30_000.5])(
    'that a deploy changes to %d ms counts from its original start',
    async (ms) => {
      const { deploy, countAfter, warnings } = await created({
        after: { 20000: plus(1), 60000: {} },
      });
      await countAfter(10_000);
      await deploy(kindOf({ after: { [ms]: plus(1), 60000: {} } }));
      expect([
        await countAfter(ms - 12_000),
        await countAfter(2_000),
        await countAfter(10_000),
      ]).toEqual([0, 1, 1]);
      expect(warnings).toEqual([]);
    },
  );

  test('that a deploy has changed is still cancelled when its state is left', async () => {
    const on = { again: { target: 'open', reenter: true } };
    const { ask, deploy, countAfter } = await created({ after: { 5000: plus(1) }, on });
    await deploy(kindOf({ after: { 8000: plus(1) }, on }));
    await ask('again');
    expect(await countAfter(10_000)).toBe(1);
  });

  test.each([
    [{ 5000: {} }, { 6000: {}, 7000: {} }],
    [{ 5000: {}, 6000: {} }, { 7000: {} }],
    [{ 5000: {} }, { turn: {} }],
  ])(
    'that cannot be matched to one delay of the new machine causes the room to be lost: %j to %j',
    async (before, after) => {
      const { deploy, keys, warnings } = await created({ after: before });
      await deploy(kindOf({ after }));
      expect([await keys(), warnings]).toEqual([
        [],
        [expect.stringContaining('no longer has the delay')],
      ]);
    },
  );

  test('that has a numeric id still fires after a move', async () => {
    const options: object = { id: 7, delay: 5_000 };
    const { deploy, countAfter } = await created({
      entry: raise({ type: 'add' }, options),
      on: { add: plus(1) },
    });
    await deploy();
    expect(await countAfter(5_000)).toBe(1);
  });
});

describe('a running invocation without an id, when a deploy changes the list of invocations,', () => {
  const [played, judged] = [
    { src: 'round', onDone: plus(1) },
    { src: 'referee', onDone: plus(100) },
  ];

  test.each([
    ['another is put before it', [played], [judged, played], 1],
    ['the one before it is removed', [judged, played], [played], 0],
    ['two change places', [judged, played], [played, judged], 0],
    ['it gets an id', [played], [{ ...played, id: 'round' }], 0],
  ])('keeps its `onDone` transition when %s', async (_, before, invoke, unstarted) => {
    const { deploy, countAfter, warnings } = await created({ invoke: before });
    await deploy(kindOf({ invoke }));
    expect(await countAfter(10_000)).toBe(1);
    expect(warnings).toEqual(
      Array(unstarted).fill(expect.stringContaining('without the invocation 0.lot.open')),
    );
  });

  test('causes the room to be lost, with warnings, if it could be either of two new invocations', async () => {
    const { deploy, keys, warnings } = await created({ invoke: played });
    await deploy(kindOf({ invoke: [judged, played, played] }));
    expect([await keys(), warnings]).toEqual([
      [],
      [
        expect.stringMatching(
          /UNNAMED_INVOCATIONS.*"lot.open" of the rooms "lots" invokes "round"/,
        ),
        expect.stringMatching(/STATE_LOST.*invokes "round" under other ids/),
      ],
    ]);
  });

  describe('and another invocation has the same `src`,', () => {
    const timer = createMachine({
      context: ({ input }) => ({ ms: Number(input) }),
      initial: 'on',
      states: { on: { after: { own: 'over' } }, over: { type: 'final' } },
    }).provide({ delays: { own: ({ context }) => context.ms } });
    const timed = (invoke: object[]) => ({
      machine: counter({ states: { open: { invoke } } }, { ...actors, timer }),
    });
    const short = { src: 'timer', input: 10_000, onDone: plus(1) };
    const long = { src: 'timer', input: 30_000, onDone: plus(10) };
    const named = [
      { ...short, id: 'short' },
      { ...long, id: 'long' },
    ];

    test.each([
      ['another is put before both', [short, long], [judged, short, long], 0],
      ['another is put between them', [short, long], [short, judged, long], 0],
      ['the one before both is removed', [judged, short, long], [short, long], 0],
      ['the first has already finished', [short, long], [judged, short, long], 11_000],
      ['both get ids', [short, long], named, 0],
      ['both have ids and change places', named, named.toReversed(), 0],
    ])('keeps its own result when %s', async (_, before, after, waitMs) => {
      const { create, deploy, sim, context } = await site(timed(before));
      await create();
      await sim.advance(waitMs);
      await deploy(timed(after));
      await sim.advance(11_000);
      expect((await context()).n).toBe(1);
      await sim.advance(20_000);
      expect((await context()).n).toBe(11);
    });

    test('causes no warning if both are given ids', async () => {
      expect((await site(timed(named))).warnings).toEqual([]);
    });
  });
});

describe('a context that refers to the same objects many times', () => {
  const remember = assign(({ context }) => ({ past: [...(context.past ?? []), context] }));

  // Without a bound, each check whether the room can move, and the move itself, would visit 2 to
  // the power of 40 values.
  test('is refused for its number of values before the check for movability or a real move tries to copy it', async () => {
    const { ask, deploy, warnings } = await created({
      on: { move: { actions: Array(40).fill(remember) } },
    });
    await ask('move');
    await deploy();
    expect(warnings.filter((each) => /CANNOT_MOVE|STATE_LOST/.test(each))).toEqual([
      expect.stringMatching(/CANNOT_MOVE.*holds more than 1000000 values/),
      expect.stringMatching(/STATE_LOST.*holds more than 1000000 values/),
    ]);
  });
});
