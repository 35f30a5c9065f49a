import { expect, test } from 'vitest';
import { memoryStore } from '../../../../src/durable/index.ts';
import type { WriteRequest } from '../../../../src/durable/store/entity-store.ts';
import { MemoryTables } from '../../../../src/durable/store/memory/memory-tables.ts';
import { counter } from '../../entities/machines.ts';
import { Service } from '../../entities/service.ts';

test('each write has a unique compare-and-swap tag, also after a refused write and after a sleep', async () => {
  const tags: number[] = [];
  class RefusingEverySecond extends MemoryTables {
    override write(request: WriteRequest): boolean {
      return tags.push(request.tag) % 2 === 0 && super.write(request);
    }
  }
  const store = memoryStore({ createTables: () => new RefusingEverySecond() });
  const service = await Service.start({
    nodes: ['n1'],
    kinds: () => [{ name: 'counters', machine: counter, store, idleMs: 1_000 }],
  });
  const ref = service.of<typeof counter>('counters').get('a');
  for (const number of [1, 2]) {
    expect(await service.simulation.settle(ref.ask({ type: 'add', number }))).toBe(number);
    await service.simulation.advance(5_000);
  }
  expect([tags.length, new Set(tags).size]).toEqual([4, 4]);
});
