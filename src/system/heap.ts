import { getHeapStatistics } from 'node:v8';
import type { Heap } from './young-collector.ts';

/** The heap of this thread. Only a process that was started with `--expose-gc` can collect it. */
export const systemHeap: Heap = {
  sizes() {
    const statistics = getHeapStatistics();
    return { usedBytes: statistics.used_heap_size, externalBytes: statistics.external_memory };
  },
  collectYoung: () => globalThis.gc?.({ type: 'minor' }),
};

export function canCollect(): boolean {
  return typeof globalThis.gc === 'function';
}
