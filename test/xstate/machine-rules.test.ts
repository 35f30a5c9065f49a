/** The rules for machines hold in each of the five hosts, and in their child machines. */
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  type AnyEventObject,
  type AnyStateMachine,
  and,
  assign,
  createActor,
  createMachine,
  enqueueActions,
  forwardTo,
  not,
  raise,
  sendTo,
} from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { reply, withDeferred } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { actorHandler, Client, meshTransport, message, Node } from '../../src/sharding/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { cluster as clusterWithGuests } from '../api/guests.fixtures.ts';
import { A } from '../api/virtual-nodes.ts';

type Sim = ReturnType<typeof createSimulation>;
type Ask = (key: string, event: AnyEventObject) => Promise<unknown>;
type Host = (node: ReturnType<Sim['node']>, machine: AnyStateMachine) => Promise<Ask>;

const keyed =
  (handOver: boolean): Host =>
  async ({ cluster, clock }, machine) => {
    const transport = meshTransport(cluster);
    const handler = actorHandler(() => machine, {
      clock,
      cacheSize: 10,
      idleMs: 1_000,
      handOver,
      onError() {},
    });
    const node = new Node({ transport, numShards: 4, handler });
    node.run().catch(() => {});
    await node.started;
    const client = new Client({ transport, numShards: 4 });
    return (key, { type, ...rest }) => client.key(key).request(message(type), rest);
  };

const singleton =
  (handOver: boolean): Host =>
  async ({ cluster: { actors } }, machine) =>
  async (key, event) => {
    actors.behaviors.register(key, machine);
    return (await actors.singleton(key, { handOver })).ask(event);
  };

const entity: Host = async ({ cluster }, machine) => {
  const all = entities(cluster, defineKind({ name: 'things', machine, input: () => undefined }));
  await all.started;
  return (key, event) => all.get(key).ask(event);
};

const room: Host = async ({ cluster }, machine) => {
  const all = rooms(cluster, { name: 'things', machine });
  return async (key, event) => (await all.create(key)).ask(event);
};

const spawned: Host = async ({ cluster: { actors } }, machine) => {
  actors.behaviors.register('thing', machine);
  return async (_, event) => (await actors.spawn('thing')).ask(event);
};

const HOSTS = Object.entries<Host>({
  'an entity': entity,
  'a room': room,
  'a keyed actor': keyed(false),
  'a keyed actor with handOver': keyed(true),
  'a singleton': singleton(false),
  'a singleton with handOver': singleton(true),
  'a spawned actor': spawned,
});

const machineOf = (config: object, provided: object = {}): AnyStateMachine =>
  createMachine({ id: 'thing', context: {}, ...config }, provided);

const PLACES = Object.entries<(machine: AnyStateMachine) => AnyStateMachine>({
  'its machine': (machine) => machine,
  'a child machine': (child) =>
    machineOf(
      { invoke: { id: 'child', src: 'child' }, on: { go: { actions: forwardTo('child') } } },
      { actors: { child } },
    ),
});

async function simulation(nodes = 1): Promise<Sim> {
  const sim = createSimulation({ seed: 1, nodes });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  return sim;
}

const promised = () => Promise.reject(new Error('the lookup has failed')) as never;
const late = (delay: string) => raise({ type: 'late' }, { delay } as never);
const enqueued = (action: unknown) => enqueueActions(({ enqueue }) => enqueue(action as never));
const PROVIDED = {
  guards: { promised },
  actions: { promised: assign(promised), misspelt: enqueued(late('trail')) },
  delays: { trial: 60_000 },
};
const INLINE_GUARD = "The guard in state 'thing' returns a promise";
const ASSIGN = "The assign in state 'thing' returns a promise";
const DELAY = 'uses the delay "trail", which is not in setup({ delays })';

const RUNTIME_MISTAKES: readonly (readonly [object, string])[] = [
  [{ guard: promised }, INLINE_GUARD],
  [{ guard: not(and([promised])) }, INLINE_GUARD],
  [{ guard: { type: 'promised', params: 1 } }, "The guard 'promised' returns a promise"],
  [{ actions: enqueueActions(({ check }) => void check(promised)) }, INLINE_GUARD],
  [{ actions: assign(promised) }, ASSIGN],
  [{ actions: assign({ cents: promised }) }, ASSIGN],
  [{ actions: enqueued(assign(promised)) }, ASSIGN],
  [{ actions: 'promised' }, "The assign 'promised' returns a promise"],
  [{ actions: enqueueActions(promised) }, "The enqueueActions in state 'thing' returns a promise"],
  [{ actions: enqueued(enqueued(late('trail'))) }, DELAY],
  [{ actions: 'misspelt' }, DELAY],
];

const add = assign({
  items: ({ context, event }) => {
    context.items.push(event.item);
    return context.items;
  },
});
const cart = (config: object, ...first: unknown[]) =>
  machineOf({
    ...config,
    on: {
      go: {
        actions: [
          ...first,
          add,
          reply(({ context }: { context: { items: unknown } }) => context.items),
        ],
      },
    },
  });

/** The messages of an error and of its causes. */
const textOf = (error: unknown): string =>
  error instanceof Error ? `${error.message} ${textOf(error.cause)}` : '';

describe.each(HOSTS)('in %s', (hostName, host) => {
  describe.each(PLACES)('%s', (__, placed) => {
    /** Sends `go` to an instance for each key, and returns the replies or the texts of the errors. */
    async function answers(machine: AnyStateMachine, ...keys: string[]): Promise<unknown[]> {
      const sim = await simulation();
      const served = host(sim.node('n1'), placed(machine));
      const all: unknown[] = [];
      for (const key of keys) {
        const answer = served.then((ask) => ask(key, { type: 'go', item: key }));
        all.push(await sim.settle(answer.catch(textOf)));
      }
      return all;
    }

    test('is refused for a mistake in its definition', async () => {
      const machine = machineOf({ on: { go: { guard: async () => false } } });
      expect(await answers(machine, 'ann')).toEqual([expect.stringContaining('is async')]);
    });

    test('lets a field hold a thenable that is not a promise', async () => {
      const query = () => Object.defineProperty({}, 'then', { value() {} });
      const actions = [assign({ query }), assign({ query: null }), reply(() => 'taken')];
      expect(await answers(machineOf({ on: { go: { actions } } }), 'ann')).toEqual(['taken']);
    });

    test('fails a transition for a promise or an unknown delay', async () => {
      for (const [go, text] of RUNTIME_MISTAKES) {
        const machine = machineOf({ on: { go } }, PROVIDED);
        expect(await answers(machine, 'ann')).toEqual([expect.stringContaining(text)]);
      }
    });

    test('gets its own copy of a constant context and of the literals of an assign', async () => {
      for (const machine of [
        cart({ context: { items: [] } }),
        cart({ entry: assign({ items: [] }) }),
        cart({}, assign({ items: [] })),
      ])
        expect(await answers(machine, 'ann', 'bob')).toEqual([['ann'], ['bob']]);
    });

    test('keeps the identity of frozen literals, and within a transition that of what functions assign', async () => {
      // Only entities copy a constant that has contents, and only after the transition.
      const [frozen, shared] = [Object.freeze({}), { plan: 'free' }];
      const actions = [
        assign({ a: frozen, b: () => shared }),
        enqueueActions(({ enqueue }) => enqueue.assign({ c: shared })),
        reply(({ context: { a, b, c, d } }: { context: Record<string, unknown> }) => [
          a === frozen,
          ...[b, c, d].map((x) => x === shared),
        ]),
      ];
      const machine = machineOf({ context: () => ({ d: shared }), on: { go: { actions } } });
      const isCopied = hostName === 'an entity';
      expect(await answers(machine, 'ann')).toEqual([[true, true, true, !isCopied]]);
    });

    test('replaces an empty constant that a function returns only in entities and rooms', async () => {
      const isOwn = hostName === 'an entity' || hostName === 'a room';
      for (const build of [
        (items: unknown) => cart({ context: () => ({ items }) }),
        (items: unknown) =>
          cart(
            {},
            assign(() => ({ items })),
          ),
        (items: unknown) => cart({}, assign({ items: () => items })),
        (items: unknown) => cart({}, enqueued(assign({ items }))),
      ]) {
        const [, second] = await answers(build([]), 'ann', 'bob');
        expect(second).toEqual(isOwn ? ['bob'] : ['ann', 'bob']);
      }
    });

    test('keeps the identity of an empty array that an assign takes from the context', async () => {
      type Piles = { context: { piles: unknown[]; spare: unknown; from: unknown; to: unknown } };
      const actions = [
        assign(({ context }) => ({ from: context.spare, to: context.piles[1] })),
        reply(({ context: { piles, spare, from, to } }: Piles) => [
          from === spare,
          piles.indexOf(to),
        ]),
      ];
      const machine = machineOf({
        context: { piles: [[], []], spare: [] },
        on: { go: { actions } },
      });
      expect(await answers(machine, 'ann')).toEqual([[true, 1]]);
    });
  });
});

describe('the constants of an entity', () => {
  const items = reply(({ context }: { context: { items: unknown } }) => context.items);

  async function served(config: object) {
    const sim = await simulation();
    const ask = await sim.settle(entity(sim.node('n1'), machineOf(config)));
    return (key: string, type: string) => sim.settle(ask(key, { type, item: key }));
  }

  test.for<[string, (defaults: object) => { context?: unknown; reset?: unknown }]>([
    ['its context function', (defaults) => ({ context: () => ({ ...defaults }) })],
    ['an assign', (defaults) => ({ reset: assign(() => ({ ...defaults })) })],
    ['an enqueued assign', (defaults) => ({ reset: enqueued(assign({ ...defaults })) })],
  ])('are copied if %s returns them with contents', async ([, build]) => {
    const { context = {}, reset = [] } = build({ items: ['gift'] });
    const ask = await served({
      context,
      on: { reset: { actions: reset }, go: { actions: [add, items] } },
    });
    for (const key of ['ann', 'bob', 'cy', 'dee']) {
      await ask(key, 'reset');
      expect(await ask(key, 'go')).toEqual(['gift', key]);
    }
  });

  test('cause no copy after the second event if an assign returns only new or frozen objects', async () => {
    const [seen, plan] = [new Set<unknown>(), Object.freeze({ name: 'free' })];
    const update = assign(({ context }) => {
      seen.add(context.items);
      return { ...context, plan, stats: { count: 1 } };
    });
    const actions = [
      enqueueActions(({ enqueue }) => void [update, update].map((each) => enqueue(each as never))),
    ];
    const ask = await served({ context: { items: ['gift'] }, on: { go: { actions } } });
    for (let n = 0; n < 6; n += 1) await ask('ann', 'go');
    expect(seen.size).toBe(3);
  });

  test.for([() => ({}), () => new Map(), () => new Set()])(
    'are replaced within the transition if they are empty: %s',
    async (empty) => {
      const shared = empty();
      const isShared = reply(({ context }: { context: { own: unknown } }) => [
        context.own === shared,
        context.own,
      ]);
      const ask = await served({
        on: { go: { actions: [assign({ own: () => shared }), isShared] } },
      });
      expect(await ask('ann', 'go')).toEqual([false, empty()]);
    },
  );
});

test('the rules hold behind a wrapper that calls the original machine, and in a frozen machine', async () => {
  for (const wrap of [withDeferred, (machine: AnyStateMachine) => Object.freeze(machine)]) {
    const sim = await simulation();
    const machine = wrap(machineOf({ on: { go: { guard: 'promised' } } }, PROVIDED));
    const answer = spawned(sim.node('n1'), machine).then((ask) => ask('a', { type: 'go' }));
    expect(await sim.settle(answer.catch(textOf))).toContain('returns a promise');
  }
});

test("the application's own actor behaves as in XState after chartmesh has run its machine", async () => {
  const items: unknown[] = [];
  const passes = () => Promise.resolve(false);
  const go = { guard: and([passes, 'passes'] as never), actions: assign({ items }) };
  const machine = machineOf({ on: { go } }, { guards: { passes } });
  const sim = await simulation();
  const answer = room(sim.node('n1'), machine).then((ask) => ask('a', { type: 'go' }));
  expect(await sim.settle(answer.catch(textOf))).toContain('returns a promise');
  const actor = createActor(machine).start();
  actor.send({ type: 'go' });
  expect(actor.getSnapshot().context.items).toBe(items);
  expect(machine.implementations.guards.passes).toBe(passes);
});

describe.each([
  ['an entity', entity],
  ['a room', room],
])('if a deploy gives an `always` without a guard to the state of %s', (_, host) => {
  const order = (review: object) =>
    machineOf({
      initial: 'review',
      states: {
        review,
        packing: { on: { ship: { actions: reply(() => 'shipped') } } },
        over: { type: 'final' },
      },
    });
  const reject = { actions: reply(() => 'rejected') };

  test.each([
    ['the following state takes the next event', 'packing', 'ship', 'shipped'],
    ['its own transition takes the next event first', 'packing', 'reject', 'rejected'],
    ['an event that neither state takes is refused', 'packing', 'other', 'no_transition'],
    ['the event is refused if the machine ends first', 'over', 'ship', 'no_transition'],
  ])('%s', async (__, always, type, expected) => {
    const sim = await simulation(2);
    const before = await sim.settle(host(sim.node('n1'), order({ on: { reject } })));
    await sim.settle(before('o', { type: 'reject' }));
    await sim.advance(1_000);
    const after = await sim.settle(host(sim.node('n2'), order({ always, on: { reject } })));
    await sim.advance(5_000);
    await sim.settle(sim.node('n1').cluster.stop());
    expect(await sim.settle(after('o', { type }).catch(({ reason }) => reason))).toBe(expected);
  });
});

test('a guard under a key that XState ignores is refused at the definition', () => {
  const machine = machineOf({ on: { go: { guards: () => false } } });
  expect(() => defineKind({ name: 'doors', machine })).toThrow('rename it to `guard`');
});

describe('two parallel regions', () => {
  const region = (name: string) => {
    const actions = assign({ notes: ({ context }) => [...context.notes, name] });
    const guard = ({ event }: { event: AnyEventObject }) => event.type === 'total';
    const due = { always: { guard, target: 'done', actions }, on: { note: { actions } } };
    return { initial: 'due', on: { [name]: '.due' }, states: { due, done: {} } };
  };
  const notes = reply(({ context }: { context: { notes: string[] } }) => context.notes.join());
  const priced = (...names: string[]) =>
    machineOf({
      context: { notes: [] },
      type: 'parallel',
      on: { total: { actions: assign({}) }, read: { actions: notes } },
      states: Object.fromEntries(names.map((name) => [name, region(name)])),
    });

  test.each([
    ['an entity', 'coupon,tax', entity],
    ['a room', 'coupon,tax', room],
    ['a keyed actor with handOver', 'coupon,tax', keyed(true)],
    ['a singleton with handOver', 'coupon,tax', singleton(true)],
    ['a spawned actor, as in XState,', 'tax,coupon', spawned],
  ])('in %s run as %s after the first has changed its state', async (_, order, host) => {
    const sim = await simulation();
    const coupon = { ...region('coupon'), initial: 'done' };
    const { config } = priced('coupon', 'tax');
    const child = machineOf({ ...config, states: { ...config.states, coupon } });
    const actions = ['coupon', 'total', 'read'].map((type) =>
      sendTo('child', ({ event }) => ({ ...event, type })),
    );
    const machine = machineOf(
      { invoke: { id: 'child', src: 'child' }, on: { go: { actions } } },
      { actors: { child } },
    );
    const ask = await sim.settle(host(sim.node('n1'), machine));
    expect(await sim.settle(ask('a', { type: 'go' }))).toBe(order);
  });

  test.each([
    ['an entity', entity],
    ['a room', room],
  ])('in %s get an event in their new order after a deploy has swapped them', async (_, host) => {
    const sim = await simulation(2);
    const old = await sim.settle(host(sim.node('n1'), priced('coupon', 'tax')));
    await sim.settle(old('o', { type: 'note' }));
    await sim.advance(1_000);
    const next = await sim.settle(host(sim.node('n2'), priced('tax', 'coupon')));
    await sim.advance(5_000);
    await sim.settle(sim.node('n1').cluster.stop());
    await sim.settle(next('o', { type: 'note' }));
    expect(await sim.settle(next('o', { type: 'read' }))).toBe('coupon,tax,tax,coupon');
  });
});

describe('an action that a state names and the machine does not define', () => {
  const misspelt = machineOf({
    on: { go: { actions: [{ type: 'chrage' }, reply(() => 'done')] } },
  });
  const hosts = Object.entries({ 'an entity': entity, 'a room': room, 'a behavior': spawned });

  test.each(hosts)('is refused when %s is served, also in a child machine', async (_, host) => {
    for (const [, placed] of PLACES) {
      const served = host((await simulation()).node('n1'), placed(misspelt));
      await expect(served).rejects.toThrow("uses the action 'chrage', which it does not define");
    }
  });

  test('may be added to a kind with `provide`', async () => {
    const sim = await simulation();
    const kind = defineKind({ name: 'things', machine: misspelt, input: () => undefined });
    const things = entities(sim.node('n1').cluster, kind.provide({ actions: { chrage() {} } }));
    expect(await sim.settle(things.get('a').ask({ type: 'go' }))).toBe('done');
  });

  test('is accepted on a guest, which serves nothing', async () => {
    const guest = await (await clusterWithGuests([A])).visit();
    expect(() => rooms(guest, { name: 'things', machine: misspelt })).not.toThrow();
    expect(() => entities(guest, defineKind({ name: 'things', machine: misspelt }))).not.toThrow();
  });
});
