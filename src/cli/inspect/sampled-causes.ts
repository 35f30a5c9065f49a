import type { AskOptions } from '../../actors/association/association.ts';
import type { MachineTotal } from '../../operations/inventory/totals.ts';
import type { Reader } from '../call/reader.ts';
import type { SampledCauses } from '../selection/troubles.ts';

/** Bounds the entities that a command reads. The most frequent causes come first. */
const MAX_SAMPLES = 50;

/**
 * Finds the causes of halts that a plain retry does not end, by reading one entity of each cause.
 * Sampling is needed because the store cannot count such entities.
 */
export async function sampleCauses(
  reader: Reader,
  machines: readonly MachineTotal[],
  options: AskOptions,
): Promise<SampledCauses> {
  const samples = machines
    .flatMap(({ machine, trouble }) => (trouble?.causes ?? []).map((cause) => ({ machine, cause })))
    .filter(({ cause }) => !cause.isUnreadable)
    .sort((a, b) => b.cause.count - a.cause.count)
    .slice(0, MAX_SAMPLES)
    .map(async ({ machine, cause }) => {
      // Errors are ignored here, because an unresponsive node or store is reported separately.
      const [view] = await reader
        .find(cause.keys[0] ?? '', { ...options, machines: [machine] })
        .catch(() => []);
      return { cause, view };
    });
  const all = await Promise.all(samples);
  return {
    withOutputs: new Set(all.flatMap(({ cause, view }) => (view?.keptOutputs ? cause : []))),
    atMostOnce: new Set(all.flatMap(({ cause, view }) => (view?.atMostOnceSteps ? cause : []))),
  };
}
