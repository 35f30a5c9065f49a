/** What entities leave behind in their records. */
import { expect, test } from 'vitest';
import { createMachine, spawnChild, stopChild } from 'xstate';
import { EntityNodes } from './entity-nodes.ts';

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
