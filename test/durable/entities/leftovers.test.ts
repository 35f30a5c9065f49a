/** What entities leave behind in their records. */
import { expect, test } from 'vitest';
import { createMachine, spawnChild, stopChild } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { EntityNodes } from './entity-nodes.ts';
import { KindNode } from './kind-node.ts';

test('spawning a child with the id of a running child is reported, but reusing the id of a stopped child is not', async () => {
  const spawn = spawnChild('mail', { id: 'mail' });
  const machine = createMachine(
    { on: { add: { actions: spawn }, replace: { actions: [stopChild('mail'), spawn] } } },
    { actors: { mail: createMachine({}) } },
  );
  const site = await EntityNodes.start(() => [{ name: 'desks', machine }]);
  const ask = (type: string) => site.sim.settle(site.get('desks', 'a').ask({ type }));
  await ask('add');
  await ask('replace');
  expect(site.told).toEqual([]);
  await ask('add');
  expect(site.told).toEqual([
    expect.stringContaining('takes the id "mail" of one that still runs'),
  ]);
});

test.each([
  ['is refused', ['add', 'add'], 'threw'],
  ['is accepted if it stops that step first', ['add', 'replace'], undefined],
  ['is refused if it has started that step itself', ['both'], 'threw'],
])('an event that gives the id of a running step to a new child %s', async (_, types, reason) => {
  const spawn = spawnChild('mail', { id: 'mail' });
  const on = {
    add: { actions: spawn },
    replace: { actions: [stopChild('mail'), spawn] },
    both: { actions: [spawn, spawn] },
  };
  const machine = createMachine({ on }, { actors: { mail: step(() => new Promise(() => {})) } });
  const kind = defineKind({ name: 'desks', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'a');
  let last: unknown;
  for (const type of types) last = await site.ask(kind, 'a', type);
  expect(Reflect.get(Object(last), 'reason')).toBe(reason);
  expect((await site.snapshot(kind, 'a')).halted ?? null).toBe(null);
});
