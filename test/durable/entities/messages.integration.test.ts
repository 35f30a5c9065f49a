import { expect, test } from 'vitest';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { entities } from '../../../src/durable/index.ts';
import { listByFind } from '../store/list.ts';
import { type Reader, readerMachine, writerMachine } from './messages.fixtures.ts';
import { Service } from './service.ts';

async function begin({ isJammed }: Reader = { isJammed: () => false }) {
  const store = { readMs: 1 };
  const service = await Service.start({
    fate: (statement) => ({ delayMs: 1, replyMs: statement === 'read' ? store.readMs : 1 }),
    kinds: ({ cluster }) => {
      const readers = entities(cluster, { name: 'readers' });
      return [
        { name: 'writers', machine: writerMachine(() => readers.get('one'), { isJammed }) },
        { name: 'readers', machine: readerMachine({ isJammed }) },
      ];
    },
  });
  const { simulation } = service;
  const session = await service.store.open('default', simulation.clock);
  return {
    simulation,
    store,
    writers: service.of<ReturnType<typeof writerMachine>>('writers'),
    readers: service.of<ReturnType<typeof readerMachine>>('readers'),
    /** Returns when the entity is next due to wake, and the size of its record in bytes. */
    rowOf: async (kind: string, key: string) => {
      const name = { kind, key, shard: shardOf(key), life: 0 };
      const { body } = await simulation.settle(session.read({ ...name, was: null }));
      const rows = await simulation.settle(listByFind(session, { kind, limit: 10 }));
      return { due: rows.find((row) => row.key === key)?.due, bytes: body?.length ?? 0 };
    },
  };
}

test('a refused message neither blocks the next one nor leaves its sender with pending work', async () => {
  const { simulation, writers, readers, rowOf } = await begin();
  await simulation.settle(writers.get('a').ask({ type: 'fail' }));
  await simulation.settle(writers.get('a').ask({ type: 'go' }));
  await simulation.advance(1_000);
  expect(await simulation.settle(readers.get('one').snapshot())).toMatchObject({
    context: { numbers: [1] },
  });
  expect(await rowOf('writers', 'a')).toMatchObject({ due: null });
});

test('the record of a receiver does not grow with processed messages', async () => {
  const { simulation, writers, readers, rowOf } = await begin();
  const bytesAfter = async (rounds: number) => {
    for (let round = 0; round < rounds; round += 1) {
      const keys = Array.from({ length: 20 }, (_, at) => `w${at}`);
      await simulation.settle(Promise.all(keys.map((key) => writers.get(key).ask({ type: 'go' }))));
      await simulation.advance(100);
    }
    await simulation.settle(readers.get('one').ask({ type: 'note', number: 0 }));
    return (await rowOf('readers', 'one')).bytes;
  };
  const few = await bytesAfter(3);
  // These rounds take less time than a message is allowed to be in flight.
  expect(await bytesAfter(10)).toBeLessThan(few + 500);
});

test('a halted receiver gets its messages in order, even if `retry` comes while it is being loaded', async () => {
  let isJammed = true;
  const { simulation, store, writers, readers } = await begin({ isJammed: () => isJammed });
  await simulation.settle(writers.get('a').ask({ type: 'go' }));
  readers.get('one').send({ type: 'jam' });
  await simulation.advance(100);
  store.readMs = 40;
  // The second message arrives while the receiver is loaded for the first one.
  writers.get('a').send({ type: 'go' });
  await simulation.advance(20);
  writers.get('a').send({ type: 'go' });
  await simulation.advance(40);
  isJammed = false;
  await simulation.settle(readers.retry('one'));
  await simulation.advance(5_000);
  const state = await simulation.settle(readers.get('one').snapshot());
  expect(Object(state).context.numbers).toEqual([1, 2, 3]);
});

test('the message of a halted sender does not arrive again when `retry` comes days later', async () => {
  let isJammed = true;
  const { simulation, writers, readers } = await begin({ isJammed: () => isJammed });
  writers.get('a').send({ type: 'trip' });
  await simulation.advance(1_000);
  for (let day = 1; day <= 7; day += 1) {
    simulation.jumpWall(['n1', 'n2', 'n3', 'asker'], 86_400_000);
    await simulation.settle(readers.get('one').ask({ type: 'note', number: -day }));
  }
  isJammed = false;
  await simulation.settle(writers.retry('a'));
  await simulation.advance(1_000);
  const state = await simulation.settle(readers.get('one').snapshot());
  expect(Object(state).context.numbers).toEqual([1, -1, -2, -3, -4, -5, -6, -7]);
});
