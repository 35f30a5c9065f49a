/**
 * The limit of V8's old generation, which holds all long-lived objects. V8 reports only its sum
 * with the young generation, which `--max-old-space-size` does not shrink: that adds up to 192 MiB.
 * So a configured limit is read from its source. Without one, V8 keeps the young generation to a
 * small share of the sum.
 */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

const MIB = 1_048_576;

export function heapLimitBytes(): number {
  const bothBytes = getHeapStatistics().heap_size_limit;
  // A process can change `NODE_OPTIONS` for its children, so the sum remains the upper bound.
  return Math.min(bothBytes, configuredBytes() ?? bothBytes);
}

/** Follows the precedence of Node.js, in which the flags also override the limit of a worker. */
function configuredBytes(): number | undefined {
  const percent = flagValue('--max-old-space-size-percentage');
  if (percent > 0) return Math.floor((memoryBytes() * percent) / 100);
  const mib = flagValue('--max-old-space-size') || resourceLimits?.maxOldGenerationSizeMb;
  return mib ? mib * MIB : undefined;
}

/** The last value of a flag, or 0. The command line overrides `NODE_OPTIONS`. */
function flagValue(name: string): number {
  const inherited = (process.env.NODE_OPTIONS ?? '').replaceAll('"', '').split(/ +/);
  const words = [...inherited, ...process.execArgv].flatMap((flag) => flag.split('='));
  const at = words.findLastIndex((word) => word.replaceAll('_', '-') === name);
  return at < 0 ? 0 : Number(words[at + 1]);
}

/** The memory of the container, or else of the machine. */
function memoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}
