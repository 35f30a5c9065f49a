import { describe, expect, test } from 'vitest';
import {
  type AnyActorLogic,
  assign,
  createMachine,
  enqueueActions,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import { defineKind, memoryStore } from '../../../src/durable/index.ts';
import { reply, runEntity } from '../../../src/machine.ts';
import { fail } from './entity-nodes.ts';
import { KindNode, machineWith } from './kind-node.ts';

/** Counts its `cancel` events and stays active, so that a second one would show. */
const parcel = createMachine({
  context: ({ input }) => ({ input, cancels: 0 }),
  initial: 'packing',
  states: {
    packing: {
      on: {
        cancel: { actions: assign({ cancels: ({ context }) => context.cancels + 1 }) },
        weigh: { actions: reply(() => ({ type: 'weighed' })) },
        load: 'loading',
        drive: 'driving',
        deliver: 'delivered',
      },
    },
    loading: { meta: { defer: ['cancel'] }, on: { unload: 'packing', deliver: 'delivered' } },
    driving: { on: { deliver: 'delivered' } },
    delivered: { type: 'final' },
  },
  output: ({ context }) => ({ sent: context.input, cancels: context.cancels }),
});
const parcels = defineKind({ name: 'parcels', machine: parcel });

const ship = runEntity('parcels', { cancel: { type: 'cancel' } });
const TEA = { key: 'p', input: 'tea' };
const keep = assign({
  ends: ({ context, event }) => [
    ...context.ends,
    event.output ?? event.error.reason ?? event.error.message,
  ],
});

function orderOf(input: unknown = TEA, logic: AnyActorLogic = ship) {
  return machineWith(
    { ship: logic },
    {
      context: { ends: [] },
      initial: 'shipping',
      states: {
        shipping: {
          invoke: {
            id: 'ship',
            src: 'ship',
            input,
            onDone: { target: 'idle', actions: keep },
            onError: { target: 'idle', actions: keep },
          },
          on: {
            leave: 'idle',
            close: 'closed',
            break: 'breaking',
            forward: { actions: sendTo('ship', ({ event }) => event.event) },
          },
        },
        idle: { on: { again: 'shipping' } },
        breaking: {},
        closed: { type: 'final' },
      },
    },
  );
}

async function started(machine: AnyActorLogic = orderOf(), stores = {}) {
  const orders = defineKind({ name: 'orders', machine, history: { keepMs: 1e9 } });
  const site = await KindNode.start([orders, parcels], stores);
  await site.create(orders, 'o');
  return {
    site,
    orders,
    order: (type: string, fields?: object) => site.ask(orders, 'o', type, fields),
    child: (type: string, key = 'p') => site.ask(parcels, key, type),
    ends: async () => (await site.snapshot(orders, 'o')).context.ends,
    cancels: async (key = 'p') => (await site.snapshot(parcels, key)).context.cancels,
  };
}

describe('the output of a `runEntity` child', () => {
  test.each([
    ['one store', () => ({})],
    ['two stores', () => ({ parcels: memoryStore() })],
  ])('reaches onDone once despite crashes, with %s', async (_, stores) => {
    const { site, child, ends, cancels } = await started(orderOf(), stores());
    await site.crash();
    await child('deliver');
    await site.crash();
    expect(await ends()).toEqual([{ sent: 'tea', cancels: 0 }]);
    expect(await cancels()).toBe(0);
    expect(await site.letters()).toEqual([]);
  });

  test('parent and child name each other, and the history names the finished child', async () => {
    const { site, orders, child } = await started();
    expect((await site.snapshot(orders, 'o')).questions).toMatchObject([
      { id: 'ship', entity: 'parcels/p', isChild: true },
    ]);
    expect((await site.snapshot(parcels, 'p')).parent).toBe('orders/o');
    await child('deliver');
    expect(await site.run(site.of(orders).get('o').history())).toMatchObject([
      {},
      { event: { type: 'xstate.done.actor.ship' }, by: 'parcels/p' },
    ]);
  });

  test('each invocation without a key has a new child', async () => {
    const { site, order } = await started(orderOf({ input: 'tea' }));
    await order('leave');
    await order('again');
    const key = expect.stringMatching(/^o\.[\w-]+\.\d+$/);
    expect(await site.run(site.of(parcels).list())).toMatchObject([
      { key, context: { cancels: 1 } },
      { key, context: { cancels: 0 } },
    ]);
  });

  test('a parent with the longest key has a child without naming its key', async () => {
    const { site, orders } = await started(orderOf({ input: 'tea' }));
    const key = 'é'.repeat(512);
    await site.create(orders, key);
    expect((await site.snapshot(orders, key)).questions).toMatchObject([
      { entity: expect.stringMatching(/^parcels\/é+\.[\w-]+\.\d+$/) },
    ]);
  });

  test('spawned children report their outputs, and stopChild cancels one', async () => {
    const spawn = (key: string) => spawnChild('ship', { id: key, input: { key, input: key } });
    const machine = machineWith(
      { ship },
      {
        context: { ends: [] },
        entry: [spawn('a'), spawn('b'), spawn('c')],
        on: { 'xstate.done.actor.*': { actions: keep }, drop: { actions: stopChild('b') } },
      },
    );
    const { order, child, ends, cancels } = await started(machine);
    await child('deliver', 'a');
    await order('drop');
    await child('deliver', 'b');
    expect(await ends()).toEqual([{ sent: 'a', cancels: 0 }]);
    expect([await cancels('a'), await cancels('b'), await cancels('c')]).toEqual([0, 1, 0]);
  });
});

describe('onError of `runEntity`', () => {
  test('gets `exists` for a key in use, and the other entity gets no cancel', async () => {
    const { site, orders, cancels } = await started();
    await site.create(orders, 'second');
    expect((await site.snapshot(orders, 'second')).context.ends).toEqual(['exists']);
    expect(await cancels()).toBe(0);
    expect(await site.letters()).toEqual([]);
  });

  test('gets `forgotten` if the child is deleted', async () => {
    const { site, ends } = await started();
    await site.run(site.of(parcels).forget('p'));
    expect(await ends()).toEqual(['forgotten']);
  });

  test('gets `no_output` for a child with two final states and no output', async () => {
    const final = { type: 'final' } as const;
    const machine = createMachine({ initial: 'a', states: { a: {}, won: final, lost: final } });
    const orders = defineKind({ name: 'orders', machine: orderOf() });
    const site = await KindNode.start([orders, defineKind({ name: 'parcels', machine })]);
    await site.create(orders, 'o');
    expect((await site.snapshot(orders, 'o')).context.ends).toEqual(['no_output']);
    expect(await site.snapshot(parcels, 'p')).toBe(undefined);
  });

  test("names the mistake if the child's input is not wrapped in `input`", async () => {
    const { ends } = await started(orderOf({ sku: 'tea' }));
    expect(await ends()).toEqual([
      expect.stringContaining('must be { key, input }, but has an unknown'),
    ]);
  });
});

describe('a `runEntity` child gets exactly one cancel event', () => {
  test.each(['leave', 'close'])(
    "after the parent's event %s, even if the node crashes",
    async (type) => {
      const { site, order, cancels } = await started();
      await order(type);
      await site.crash();
      expect(await cancels()).toBe(1);
    },
  );

  test('when the parent is forgotten', async () => {
    const { site, orders, cancels } = await started();
    await site.crash();
    await site.run(site.of(orders).forget('o'));
    expect(await cancels()).toBe(1);
  });

  test('when the parent leaves in the transition that creates the child', async () => {
    const machine = machineWith(
      { ship },
      {
        initial: 'shipping',
        states: {
          shipping: { invoke: { src: 'ship', input: TEA }, after: { 0: 'idle' } },
          idle: {},
        },
      },
    );
    const { site, cancels } = await started(machine);
    expect(await cancels()).toBe(1);
    expect(await site.letters()).toEqual([]);
  });

  test.each([
    ['is stopped', 'leave'],
    ['fails', 'break'],
  ])('when a child machine around the invoke %s', async (_, type) => {
    const inner = machineWith(
      { ship },
      {
        invoke: { src: 'ship', input: TEA },
        on: { break: { actions: assign(fail) } },
      },
    );
    const machine = machineWith(
      { inner },
      {
        initial: 'running',
        states: {
          running: {
            invoke: { id: 'inner', src: 'inner', onError: {} },
            on: { leave: 'idle', break: { actions: sendTo('inner', { type: 'break' }) } },
          },
          idle: {},
        },
      },
    );
    const { order, cancels } = await started(machine);
    await order(type);
    expect(await cancels()).toBe(1);
  });

  test('when a migration drops the invocation, but not when a migration only renames it', async () => {
    const { site, orders, order, cancels } = await started();
    const renamed = machineWith(
      { send: ship },
      {
        context: { ends: [] },
        initial: 'sending',
        states: { sending: { invoke: { id: 'ship', src: 'send', input: TEA }, on: { touch: {} } } },
      },
    );
    const first = { states: { shipping: 'sending' }, actors: { ship: 'send' } } as const;
    site.kinds = [
      defineKind({ name: 'orders', machine: renamed, version: 2, migrate: { 1: first } }),
      parcels,
    ];
    await site.crash();
    await order('touch');
    expect(await cancels()).toBe(0);

    const machine = createMachine({
      initial: 'sending',
      states: { sending: { on: { touch: {} } } },
    });
    const migrate = { 1: first, 2: { actors: { send: null } } };
    site.kinds = [defineKind({ name: 'orders', machine, version: 3, migrate }), parcels];
    await site.crash();
    await order('touch');
    await site.crash();
    expect(await site.snapshot(orders, 'o')).not.toHaveProperty('questions');
    expect(await cancels()).toBe(1);
  });

  test('when the parent forwards it, and then the parent still gets the output', async () => {
    const { order, child, ends } = await started();
    await order('forward', { event: { type: 'cancel' } });
    await child('deliver');
    expect(await ends()).toEqual([{ sent: 'tea', cancels: 1 }]);
  });

  test.each([{}, { why: 'late' }])(
    'when the parent forwards a cancel with the extra fields %j and then leaves the state',
    async (more) => {
      const { site, order, cancels } = await started();
      await order('forward', { event: { type: 'cancel', ...more } });
      await site.crash();
      await order('leave');
      expect(await cancels()).toBe(1);
    },
  );

  test("later, if the child's current state defers the event", async () => {
    const { order, child, cancels } = await started();
    await child('load');
    await order('leave');
    expect(await cancels()).toBe(0);
    await child('unload');
    expect(await cancels()).toBe(1);
  });

  test('when an operator resolves the invocation, and its real output is dropped', async () => {
    const { site, orders, child, ends, cancels } = await started();
    await site.run(site.of(orders).resolve('o', 'ship', { output: 'by hand' }));
    await child('deliver');
    expect(await ends()).toEqual(['by hand']);
    expect(await cancels()).toBe(1);
    expect(await site.letters()).toEqual([]);
  });
});

describe('a `runEntity` child gets no cancel event', () => {
  test('with `cancel: null`, and its output is dropped', async () => {
    const { site, order, child, ends, cancels } = await started(
      orderOf(TEA, runEntity('parcels', { cancel: null })),
    );
    await order('leave');
    await child('deliver');
    expect([await cancels(), await ends(), await site.letters()]).toEqual([0, [], []]);
  });

  test('while the parent sleeps or is halted, and the output waits for the retry', async () => {
    let isBroken = true;
    const base = orderOf();
    const after = { 200000: { actions: assign(() => (isBroken ? fail() : {})) } };
    const { site, orders, child, ends, cancels } = await started(
      machineWith({ ship }, { ...(base.config as object), after }),
    );
    await site.sim.advance(200_000);
    await child('deliver');
    expect(await site.snapshot(orders, 'o')).toMatchObject({ halted: expect.any(String) });
    expect([await cancels(), await ends()]).toEqual([0, []]);
    isBroken = false;
    await site.run(site.of(orders).retry('o'));
    expect(await ends()).toEqual([{ sent: 'tea', cancels: 0 }]);
  });

  test('if it finishes while the cancel is deferred, and the cancel does not become a dead letter', async () => {
    const { site, order, child, cancels } = await started();
    await child('load');
    await order('leave');
    await child('deliver');
    expect([await cancels(), await site.letters()]).toEqual([0, []]);
  });

  test('from a second parent that used the same key, and left its state before learning that the key was taken', async () => {
    const { site, orders, cancels } = await started();
    const second = site.of(orders);
    await site.run(Promise.all([second.create('b'), second.get('b').ask({ type: 'leave' })]));
    expect(await site.snapshot(orders, 'b')).toMatchObject({
      value: 'idle',
      context: { ends: [] },
    });
    expect(await cancels()).toBe(0);
  });
});

test('a cancel for which the child has no transition is a dead letter', async () => {
  const { site, order, child } = await started();
  await child('drive');
  await order('leave');
  expect(await site.letters()).toEqual(['parcels/p no_transition']);
});

test('an event that an entry action sends follows the creation of the child', async () => {
  const machine = machineWith(
    { ship },
    {
      entry: enqueueActions(({ enqueue }) => {
        enqueue.spawnChild('ship', { id: 'ship', input: TEA });
        enqueue.sendTo('ship', { type: 'drive' });
      }),
    },
  );
  const { site } = await started(machine);
  expect((await site.snapshot(parcels, 'p')).value).toBe('driving');
});

test('a repair with a new key cancels the child, and creates another', async () => {
  const base = orderOf({ input: 'tea' });
  const after = { 10000: { actions: assign(({ context }) => (context.isFixed ? {} : fail())) } };
  const { site, orders } = await started(
    machineWith({ ship }, { ...(base.config as object), after }),
  );
  await site.sim.advance(10_000);
  const repairing = site.of(orders).repair('o', { isFixed: true }, { newKeys: ['ship'] });
  expect(await site.run(repairing)).toMatchObject({ applied: true });
  expect(await site.run(site.of(parcels).list())).toMatchObject([
    { context: { cancels: 1 } },
    { context: { cancels: 0 } },
  ]);
});
