/** Messages from entity to entity: what becomes of them, and what the receiver remembers. */
import { expect, test } from 'vitest';
import { entities } from '../../../src/durable/index.ts';
import { readerMachine, writerMachine } from './messages.fixtures.ts';
import { Service } from './service.ts';

test('a message in flight during `retry` does not overtake the one before', async () => {
  let isJammed = true;
  const reader = { isJammed: () => isJammed };
  const service = await Service.start({
    nodes: ['n1', 'n2'],
    kinds: ({ name, cluster }) => {
      if (name === 'n2') return [{ name: 'readers', machine: readerMachine(reader) }];
      const readers = entities(cluster, { name: 'readers' });
      return [{ name: 'writers', machine: writerMachine(() => readers.get('one'), reader) }];
    },
  });
  const { simulation } = service;
  const writer = service.of<ReturnType<typeof writerMachine>>('writers', 'n1').get('a');
  const readers = service.of<ReturnType<typeof readerMachine>>('readers', 'n2');
  await simulation.settle(writer.ask({ type: 'go' }));
  await simulation.advance(100);
  readers.get('one').send({ type: 'jam' });
  await simulation.advance(100);

  simulation.degrade({ latencyMs: { min: 50, max: 50 } }, ['n1'], ['n2']);
  writer.send({ type: 'go' });
  await simulation.advance(30);
  writer.send({ type: 'go' });
  // The first one has been refused by now, and the second one has not arrived.
  await simulation.advance(35);
  isJammed = false;
  await simulation.settle(readers.retry('one'));
  await simulation.advance(5_000);
  const state = await simulation.settle(readers.get('one').snapshot());
  expect(Object(state).context.numbers).toEqual([1, 2, 3]);
});
