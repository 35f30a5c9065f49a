/** The heap of this thread. `node:v8` and `node:vm` load late, since few nodes need them. */
import type { Heap } from './young-collector.ts';

type Gc = (options: { readonly type: 'minor' }) => void;

/** A change of frozen flags aborts the process. `--no-expose-gc` would undo `--expose-gc-as`. */
const FORBIDDING_FLAG = /^--?(freeze[-_]flags|expose[-_]gc[-_]as)/;

/** Another thread may clear the flag too early. */
const MAX_TRIES = 3;

let gc: Gc | null = null;

/** Throws without `process.getBuiltinModule`, or when `--expose-gc` cannot be set. */
export const systemHeap: Heap = {
  sizes() {
    const statistics = process.getBuiltinModule('node:v8').getHeapStatistics();
    return { usedBytes: statistics.used_heap_size, externalBytes: statistics.external_memory };
  },
  collectYoung() {
    for (let tries = 0; gc === null && tries < MAX_TRIES; tries += 1) gc = findGc();
    if (gc === null) throw new Error('--expose-gc has no effect');
    gc({ type: 'minor' });
  },
};

/**
 * V8 gives the function `gc` to each context that it creates while the flag `--expose-gc` is set.
 * The flag holds for all threads, so it is set only while one context is created.
 */
function findGc(): Gc | null {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  const { runInNewContext } = process.getBuiltinModule('node:vm');
  const ofNewContext = (): Gc | null => runInNewContext('globalThis.gc ?? null');
  const exposed = ofNewContext();
  if (exposed) return exposed;
  const forbidding = process.execArgv.find((flag) => FORBIDDING_FLAG.test(flag));
  if (forbidding) throw new Error(`${forbidding} forbids a change of --expose-gc`);
  setFlagsFromString('--expose-gc');
  try {
    return ofNewContext();
  } finally {
    setFlagsFromString('--no-expose-gc');
  }
}
