/**
 * Detects code that mutates a machine's context in place. The context is encoded before and after
 * that code runs, and the bytes are compared.
 */
import type { EventObject } from 'xstate';
import { Writer } from '../../../codec/writer.ts';
import { firstRuns } from '../../../xstate/first-runs.ts';
import type { EffectHost } from './effects.ts';
import { ANY_REFERENCE } from './outward.ts';

/**
 * Contexts above this size are not checked for mutations. The check encodes the context twice for
 * each transition and action, which would be too slow for them.
 */
const WATCHED = { maxValues: 10_000, maxBytes: 262_144 };

const writer = new Writer(ANY_REFERENCE, true);

/**
 * Encodes the context now, and returns a function that says whether that same object has been
 * mutated since.
 */
export function contextWatch(context: unknown): () => boolean {
  const before = bytesOf(context);
  return () => {
    const after = bytesOf(context);
    return before !== null && after !== null && !before.equals(after);
  };
}

/**
 * Call it before a transition. If that transition is checked, it returns a function to call
 * afterwards, which warns if the context was mutated.
 */
export type WatchContext = (
  host: Pick<EffectHost, 'warn' | 'watchesContext'>,
  context: unknown,
  event: EventObject,
) => (() => void) | null;

/** Creates the `WatchContext` of the machine with this name. */
export function watchTransitions(
  name: string,
  warnings: { warnOfChange(host: Pick<EffectHost, 'warn'>, who: string): void },
): WatchContext {
  const isEarly = firstRuns();
  return (host, context, { type }) => {
    if (!host.watchesContext && !isEarly(type)) return null;
    const hasChanged = contextWatch(context);
    return () => {
      if (hasChanged()) warnings.warnOfChange(host, `A step of '${name}' for '${type}'`);
    };
  };
}

function bytesOf(context: unknown): Buffer | null {
  writer.begin(0);
  try {
    return writer.stored(context, WATCHED) === null ? writer.finishCopy(0) : null;
  } catch {
    // The context cannot be encoded, so skip the check. Writing the record reports that error.
    return null;
  }
}
