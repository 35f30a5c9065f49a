/** Child entities whose result no transition of the parent handles. */
import { expect, test } from 'vitest';
import { assign, createMachine, spawnChild } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { reply, runEntity } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

const states = {
  open: { on: { win: 'won', cancel: 'lost' } },
  won: { type: 'final' },
  lost: { type: 'final' },
} as const;
const hooks = defineKind({
  name: 'hooks',
  machine: createMachine({ initial: 'open', states, output: 7 }),
});
const votes = defineKind({ name: 'votes', machine: createMachine({ initial: 'open', states }) });
const actors = {
  hook: runEntity('hooks', { cancel: null }),
  tied: runEntity('hooks', { cancel: { type: 'cancel' } }),
  vote: runEntity('votes', { cancel: null }),
};
const spawn = (src: string, key = 'a', id?: string) =>
  spawnChild(src, { input: { key }, ...(id && { id }) });
const ordersWith = (config: object, named: object = actors) =>
  defineKind({ name: 'orders', machine: machineWith(named as never, { context: {}, ...config }) });

test.for<[string, object, boolean]>([
  ['spawned', { entry: spawn('hook') }, false],
  ['spawned with a cancel event', { entry: spawn('tied') }, true],
  [
    'awaited by its id',
    { entry: spawn('hook', 'a', 'it'), on: { 'xstate.done.actor.it': {} } },
    true,
  ],
  ['awaited by a wildcard', { entry: spawn('hook'), on: { 'xstate.done.actor.*': {} } }, true],
  ['invoked', { invoke: { src: 'hook', input: { key: 'a' } } }, true],
])(
  "deleting a child halts its parent only if the parent depends on the child's result (the child is %s)",
  async ([, config, halts]) => {
    const orders = ordersWith(config);
    const site = await KindNode.start([orders, hooks]);
    await site.create(orders, 'o');
    await site.run(site.of(hooks).forget('a'));
    await site.crash();
    const { halted, questions = [] } = await site.snapshot(orders, 'o');
    expect([halted !== undefined, questions.length]).toEqual([halts, Number(halts)]);
    expect(site.troubles).toEqual(
      halts
        ? []
        : [expect.stringContaining('hooks/a, which the entity does not wait for, was deleted')],
    );
  },
);

async function finishing(src: string, initial: string, taken: readonly string[] = []) {
  const sent = { type: 'final', entry: ['a', 'b', 'c'].map((key) => spawn(src, key)) };
  const orders = ordersWith({
    initial,
    states: { open: { on: { send: 'sent', 'xstate.done.actor.*': {} } }, sent },
  });
  const site = await KindNode.start([orders, hooks, votes]);
  for (const key of taken) await site.create(hooks, key);
  await site.create(orders, 'o');
  if (initial === 'open') await site.ask(orders, 'o', 'send');
  expect(await site.snapshot(orders, 'o')).not.toHaveProperty('questions');
  return site;
}

test.for(['open', 'sent'])(
  'a finishing machine can spawn children whose kind has no output (initial state: %s)',
  async (initial) => {
    const site = await finishing('vote', initial);
    expect([await site.run(site.of(votes).count()), await site.letters()]).toEqual([3, []]);
  },
);

test.for(['open', 'sent'])(
  'each child that a finishing machine fails to create becomes a dead letter (initial state: %s)',
  async (initial) => {
    const site = await finishing('hook', initial, ['a', 'b', 'c']);
    expect([...(await site.letters())].sort()).toEqual([
      'hooks/a exists',
      'hooks/b exists',
      'hooks/c exists',
    ]);
  },
);

test('if a final state spawns children that have a cancel event, they are created and then cancelled, unless XState itself stops them', async () => {
  const site = await finishing('tied', 'open');
  expect(await site.run(site.of(hooks).list())).toMatchObject([
    { value: 'lost' },
    { value: 'lost' },
  ]);
});

test.for([
  [true, 7],
  [false, expect.objectContaining({ reason: 'unreadable' })],
])(
  'after a deploy renames the actor of a spawned child, the parent is readable only if that child has ended (ended: %s)',
  async ([hasEnded, answer]) => {
    const named = (name: string) =>
      ordersWith(
        {
          entry: assign(({ spawn }) => ({ child: spawn(name, { input: { key: 'a' } }) })),
          on: {
            get: { actions: reply(({ context }) => Object(context).child.getSnapshot().output) },
          },
        },
        { [name]: actors.hook },
      );
    const orders = named('hook');
    const site = await KindNode.start([orders, hooks]);
    await site.create(orders, 'o');
    if (hasEnded) await site.ask(hooks, 'a', 'win');
    site.kinds = [named('webhook'), hooks];
    for (const _ of ['migrated', 'stored again']) {
      await site.crash();
      expect(await site.ask(orders, 'o', 'get')).toEqual(answer);
    }
  },
);
