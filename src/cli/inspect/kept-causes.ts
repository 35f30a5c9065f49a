import type { AskOptions } from '../../actors/association/association.ts';
import type { Cause } from '../../inventory/causes.ts';
import type { InventoryReader } from '../../operations/inventory/reader.ts';
import type { MachineTotal } from '../../operations/inventory/totals.ts';

/** Bounds the entities that `doctor` reads. The most frequent causes come first. */
const MAX_SAMPLES = 50;

/** The causes of halts whose sample entity has a kept output. The store cannot count those. */
export async function causesWithOutputs(
  reader: InventoryReader,
  machines: readonly MachineTotal[],
  options: AskOptions,
): Promise<ReadonlySet<Cause>> {
  const samples = machines
    .flatMap(({ machine, trouble }) => (trouble?.causes ?? []).map((cause) => ({ machine, cause })))
    .filter(({ cause }) => !cause.isUnreadable)
    .sort((a, b) => b.cause.count - a.cause.count)
    .slice(0, MAX_SAMPLES)
    .map(async ({ machine, cause }) => {
      // `doctor` reports a silent node or store by itself.
      const view = await reader
        .show({ machine, key: cause.keys[0] ?? '' }, options)
        .catch(() => undefined);
      return view?.keptOutputs ? [cause] : [];
    });
  return new Set((await Promise.all(samples)).flat());
}
