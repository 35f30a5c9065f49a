/**
 * What happens to stopped or changed children, and to finished rooms, when a room moves to another
 * node.
 */
import { expect, test } from 'vitest';
import {
  type AnyActorRef,
  assign,
  createMachine,
  type MachineContext,
  spawnChild,
  stopChild,
} from 'xstate';
import { reply } from '../../src/machine.ts';
import { counter, site } from './site.ts';

const player = createMachine({
  context: ({ input }) => ({ ...(input as object) }),
  initial: 'seated',
  states: { seated: { tags: 'ready', meta: 'Seated' } },
  id: 'player',
});
const read = (answer: (context: MachineContext, self?: AnyActorRef) => unknown) => ({
  actions: reply(({ context, self }: { context: MachineContext; self?: AnyActorRef }) =>
    answer(context, self),
  ),
});
const visit = (field: string, input: (context: MachineContext, self: unknown) => object) => ({
  actions: assign(({ spawn, context, self }) => ({
    [field]: spawn(player, { id: 'seat', input: input(context, self) }),
  })),
});

async function played(first: object, answer: Parameters<typeof read>[0], padding = 0) {
  const on = {
    ann: visit('ann', () => first),
    bob: visit('bob', ({ ann }, table) => ({ score: 5, rival: ann, table })),
    leave: { actions: [stopChild('seat'), assign({ padding: () => 'x'.repeat(padding) })] },
    read: read(answer),
  };
  const all = await site({ machine: counter({ on }, { player }) });
  await all.create();
  for (const type of ['ann', 'leave', 'bob', 'leave']) await all.ask(type);
  await all.deploy();
  return all;
}

test('two stopped children that had the same id each keep their own snapshot when the room moves twice', async () => {
  const { ask, join, stop, warnings } = await played({ score: 3 }, ({ ann, bob }, self) => {
    const last = bob.getSnapshot();
    const { score, rival, table } = last.context;
    const facts = [rival === ann, table === self, last.matches('seated'), last.hasTag('ready')];
    return [ann.getSnapshot().context.score, score, last.getMeta(), ...facts];
  });
  await join('c');
  await stop('b');
  expect(await ask('read')).toEqual([3, 5, { 'player.seated': 'Seated' }, true, true, true, true]);
  expect(warnings).toEqual([]);
});

test.each([
  ['is no data', { deck: new WeakMap() }, 0, 5],
  ['does not fit', { log: 'x'.repeat(63_000_000) }, 2_000_000, undefined],
])(
  'a room moves without a stopped child whose snapshot cannot be sent (it %s), and a warning says so',
  async (_, first, padding, score) => {
    const { ask, warnings } = await played(
      first,
      ({ ann, bob }) => [ann, bob?.getSnapshot().context.score],
      padding,
    );
    expect(await ask('read')).toEqual([undefined, score]);
    expect(warnings).toContainEqual(expect.stringMatching(/CANNOT_MOVE.*"seat".*ended child/));
  },
);

test('a child that is spawned for a context field that a deploy adds is stopped, with a warning', async () => {
  const { create, deploy, ask, warnings } = await site({ machine: counter() });
  await create();
  const context = ({ spawn }: MachineContext) => ({ staff: [spawn('player', { id: 'dealer' })] });
  const on = { read: read(({ staff }) => staff[0].getSnapshot().status) };
  await deploy({ machine: counter({ context, on }, { player }) });
  expect(await ask('read')).toBe('stopped');
  expect(warnings).toEqual([
    expect.stringMatching(/NOT_STARTED.*"dealer" of its new field "staff"/),
  ]);
});

test('a deploy that adds a field to the context of a child machine causes a warning', async () => {
  const kind = (context: object) => ({
    machine: counter({ entry: spawnChild('bank') }, { bank: createMachine({ context }) }),
  });
  const { create, deploy, warnings } = await site(kind({ chips: 1 }));
  await create();
  await deploy(kind({ chips: 1, bonus: 5 }));
  expect(warnings).toEqual([expect.stringMatching(/NOT_STARTED.*"bonus" of its child "bank"/)]);
});

test('`meta.ifMissing` gives a moved room and its child a new field, instead of the initial value', async () => {
  const kind = (context: object, meta: object) => {
    const bank = createMachine({ context, meta });
    const on = {
      read: read(({ bonus }, self) => [
        bonus,
        (self as AnyActorRef).getSnapshot().children.bank.getSnapshot().context,
      ]),
    };
    return {
      machine: counter({ context, meta, on, entry: spawnChild('bank', { id: 'bank' }) }, { bank }),
    };
  };
  const { create, deploy, ask, warnings } = await site(kind({ chips: 1 }, {}));
  await create();
  await deploy(kind({ chips: 2, bonus: 5 }, { ifMissing: { chips: 9, bonus: 0 } }));
  expect([await ask('read'), warnings]).toEqual([[0, { chips: 1, bonus: 0 }], []]);
});

test('creating a room that spawns inline logic fails with an error that names the child', async () => {
  const { sim, lots } = await site({
    machine: counter({ entry: spawnChild(player, { id: 'ann' }) }),
  });
  await expect(sim.settle(lots.create('vase', {}))).rejects.toThrow('as the child "ann"');
});

test('when a partition heals, a finished copy of a room does not replace the new room that `replaceFinished` has started', async () => {
  const { sim, join, lots, keys, warnings } = await site({ machine: counter() });
  const other = await join('b');
  sim.cut(['gate', 'a'], ['b']);
  await sim.advance(30_000);
  for (const key of 'abcdef') {
    for (const side of [lots, other]) {
      const room = await sim.settle(side.create(key, {}));
      for (const type of ['add', 'close']) await sim.settle(room.ask({ type }));
    }
    await sim.settle(lots.create(key, {}, { ifExists: 'replaceFinished' }));
  }
  sim.heal();
  await sim.advance(60_000);
  expect(await keys({ in: 'open' })).toEqual([...'abcdef']);
  expect(warnings).toContainEqual(expect.stringContaining('The other copy stays'));
});
