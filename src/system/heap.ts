/** The heap of this thread. `node:v8` and `node:vm` load late, since few nodes need them. */
import type { Heap } from './young-collector.ts';

type Gc = (options: { readonly type: 'minor' }) => void;

let gc: Gc | null | undefined;

export const systemHeap: Heap = {
  sizes() {
    // Node.js 21 and 22.0 to 22.2 lack `getBuiltinModule`. Their heap never seems to grow.
    const statistics = process.getBuiltinModule?.('node:v8').getHeapStatistics();
    return {
      usedBytes: statistics?.used_heap_size ?? 0,
      externalBytes: statistics?.external_memory ?? 0,
    };
  },
  collectYoung() {
    if (gc === undefined) gc = findGc();
    gc?.({ type: 'minor' });
  },
};

/**
 * V8 gives the function `gc` to each context that it creates while the flag `--expose-gc` is set.
 * The flag is set only for one new context, so the contexts of the program get no new global.
 */
function findGc(): Gc | null {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  const { runInNewContext } = process.getBuiltinModule('node:vm');
  const ofNewContext = (): Gc | null => runInNewContext('globalThis.gc ?? null');
  try {
    const exposed = ofNewContext();
    if (exposed) return exposed;
    setFlagsFromString('--expose-gc');
    try {
      return ofNewContext();
    } finally {
      setFlagsFromString('--no-expose-gc');
    }
  } catch {
    // A runtime may forbid flags. V8 then collects at its own pace.
    return null;
  }
}
