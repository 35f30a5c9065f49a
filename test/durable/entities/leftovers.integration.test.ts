import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { Service } from './service.ts';

test('a large reply stays in the stored record only until the entity goes to sleep', async () => {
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
