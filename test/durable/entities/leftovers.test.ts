/** What entities leave behind in their records, and in the memory of their nodes. */
import { afterEach, expect, test, vi } from 'vitest';
import { sendTo, setup } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { entities } from '../../../src/durable/index.ts';
import { Channel } from '../../../src/durable/mesh/channel.ts';
import { shardOf } from '../../../src/durable/entity/shard-of.ts';
import { counter } from './machines.ts';
import { Service } from './service.ts';

afterEach(() => {
  vi.restoreAllMocks();
});

test('a large answer is in the record until its entity sleeps', async () => {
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

test('an entity holds on to no receiver that has its messages', async () => {
  const stopped = vi.spyOn(Channel.prototype, 'stop');
  const service = await Service.start({
    nodes: ['n1'],
    kinds: ({ cluster }) => {
      const counters = entities(cluster, { name: 'counters' });
      const writer = setup({
        types: {} as { events: { readonly type: 'write'; readonly to: string } },
        actions: {
          write: sendTo(
            ({ event }) => counters.get(event.to),
            () => ({ type: 'add', number: 1 }),
          ),
        },
      }).createMachine({ on: { write: { actions: 'write' } } });
      return [
        { name: 'counters', machine: counter },
        { name: 'writers', machine: writer, keepAwake: ['only'] },
      ];
    },
  });
  const { simulation } = service;
  const only = service.of('writers').get('only');
  for (const to of ['a', 'b', 'c']) only.send({ type: 'write', to });
  await simulation.advance(1_000);
  const state = await simulation.settle(service.of('counters').get('c').snapshot());
  expect(state).toMatchObject({ context: { numbers: [1] } });
  await simulation.settle(simulation.node('n1').cluster.stop());
  expect(stopped).not.toHaveBeenCalled();
});
