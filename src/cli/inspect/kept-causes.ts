import type { AskOptions } from '../../actors/association/association.ts';
import type { Cause } from '../../inventory/causes.ts';
import type { InventoryReader } from '../../operations/inventory/reader.ts';
import type { MachineTotal } from '../../operations/inventory/totals.ts';

/** Bounds the entities that `doctor` reads. The most frequent causes come first. */
const MAX_SAMPLES = 50;

/**
 * Returns the causes of halts for which one sampled entity has kept the output of a successful
 * step. Sampling is needed because the store cannot count such entities.
 */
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
      // Errors are ignored here, because `doctor` reports an unresponsive node or store separately.
      const view = await reader
        .show({ machine, key: cause.keys[0] ?? '' }, options)
        .catch(() => undefined);
      return view?.keptOutputs ? [cause] : [];
    });
  return new Set((await Promise.all(samples)).flat());
}
