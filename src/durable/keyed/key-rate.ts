/** Counts the calls of one key of a queue against its `keyRate`. */
import type { Rate } from '../machine/limit.ts';
import { now } from '../machine/now.ts';
import type { KeyContext } from './key-state.ts';

type Calls = KeyContext['calls'];

/** Calls within one such part of the window share an entry, which keeps the record small. */
const PARTS = 20;

function recent(calls: Calls, { perMs }: Rate, at = now()): Calls {
  const since = at - perMs;
  return calls.filter(([last]) => last > since);
}

/** The most calls that one turn reserves. A crash makes all of them count, so they are few. */
export const reservableOf = ({ count }: Rate): number => Math.ceil(count / PARTS);

/** How many more calls the rate allows now. An open turn has reserved all of its calls. */
export function allowanceOf(
  { calls, turns }: KeyContext,
  rate: Rate | undefined,
  at: number,
): number {
  if (rate === undefined) return Number.POSITIVE_INFINITY;
  const made = recent(calls, rate, at).reduce((sum, [, count]) => sum + count, 0);
  return Object.values(turns).reduce((left, [reserved]) => left - reserved, rate.count - made);
}

/** The time until the oldest calls leave the window. */
export function windowMsOf({ calls }: KeyContext, rate: Rate | undefined): number {
  if (rate === undefined) return 1;
  const [at = now()] = recent(calls, rate)[0] ?? [];
  return Math.max(1, at + rate.perMs - now());
}

/** Adds calls, the last of which has started at `at`. An entry has the time of its last call. */
export function withCalls(calls: Calls, rate: Rate | undefined, count: number, at: number): Calls {
  if (rate === undefined) return [];
  const kept = recent(calls, rate);
  if (count === 0) return kept;
  const [lastAt, lastCount] = kept.at(-1) ?? [Number.NEGATIVE_INFINITY, 0];
  const part = (time: number) => Math.floor((PARTS * time) / rate.perMs);
  if (part(at) > part(lastAt)) return [...kept, [Math.ceil(at), count]];
  return kept.with(-1, [Math.max(lastAt, Math.ceil(at)), lastCount + count]);
}
