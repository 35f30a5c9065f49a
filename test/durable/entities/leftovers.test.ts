/** What entities leave behind in their records. */
import { expect, test } from 'vitest';
import { createMachine, setup, spawnChild, stopChild } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { EntityNodes } from './entity-nodes.ts';
import { Service } from './service.ts';

test('a large reply stays in the stored record only until the entity goes to sleep', {
  tags: 'slow',
}, async () => {
  const machine = setup({
    types: {} as { events: { readonly type: 'tell' } },
    actions: { tell: reply(() => ({ text: 'x'.repeat(5_000) })) },
  }).createMachine({ on: { tell: { actions: 'tell' } } });
  const service = await Service.start({
    nodes: ['n1'],
    kinds: () => [{ name: 'tellers', machine }],
  });
  const { simulation, store } = service;
  const session = await store.open('default', simulation.clock);
  const bytes = async () => {
    const name = { kind: 'tellers', key: 'a', shard: shardOf('a'), life: 0 };
    const { body } = await simulation.settle(session.read({ ...name, was: null }));
    return body?.length ?? 0;
  };
  await simulation.settle(service.of<typeof machine>('tellers').get('a').ask({ type: 'tell' }));
  await simulation.advance(1_000);
  expect(await bytes()).toBeGreaterThan(5_000);
  await simulation.advance(60_000);
  expect(await bytes()).toBeLessThan(1_000);
});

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
