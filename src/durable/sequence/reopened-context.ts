import { preview } from '../../errors.ts';
import { checkedItems, type Part, passedResultsOf, type SequenceContext } from './parts.ts';

/**
 * The context with which a finished sequence continues at the part `target`. An `each` that was
 * interrupted keeps its outputs, and continues at its pending item.
 *
 * @throws Error if an earlier part has no result, and what the selector of an `each` throws
 */
export function reopenedContext(
  parts: readonly Part[],
  { input, results: all, each: pending }: SequenceContext,
  target: string,
): SequenceContext {
  const index = parts.findIndex(({ name }) => name === target);
  const [before, cleared] = [parts.slice(0, index), parts.slice(index)];
  const hasResult = ({ name }: Part) => Object.hasOwn(all, name);
  const skipped = before.find((part) => !part.ifPassed && !hasResult(part));
  if (skipped) {
    const remedy = 'reopen it there, or add that result to `results` in `changes`';
    throw new Error(`the earlier part ${preview(skipped.name)} has no result: ${remedy}`);
  }
  const isKept = ([name]: [string, unknown]) => !cleared.some((part) => part.name === name);
  const results = Object.fromEntries(Object.entries(all).filter(isKept));
  const [part] = cleared;
  if (part?.type !== 'each') return { input, results, each: null, end: null };
  if (pending) return { input, results, each: pending, end: null };
  const items = part.select({ ...input, ...passedResultsOf(before), ...results });
  return { input, results, each: { items: checkedItems(items, part), outputs: [] }, end: null };
}

/** Drops the items of an interrupted `each`, unless that `each` is the part `target`. */
export function withItemsOf(
  parts: readonly Part[],
  context: SequenceContext,
  target: string,
): SequenceContext {
  const { results, end } = context;
  const unfinished = parts
    .slice(parts.findLastIndex(({ name }) => Object.hasOwn(results, name)) + 1)
    .filter(({ type }) => type === 'each');
  // Find the `each` that was interrupted. `end.step` may not name it: a cancelled sequence stores
  // no name, and a failed part may have been renamed since. Then take the first `each` without a
  // result.
  const failed = unfinished.find(({ name }) => end?.outcome === 'failed' && name === end.step);
  return (failed ?? unfinished[0])?.name === target ? context : { ...context, each: null };
}
