/**
 * Parses and builds the names that XState generates for delays and invocations. Each name contains
 * the id of its state.
 */
import { AFTER_PREFIX, INLINE_PREFIX } from './logic.ts';

/** Whether the event with this id is that of an `after`, and not of `raise` or `sendTo`. */
export function isAfter(id: string | undefined): id is string {
  return typeof id === 'string' && id.startsWith(AFTER_PREFIX);
}

/**
 * Splits the event type of an `after` into the delay and the state's id. `known` lists the names of
 * the machine's delays, which are needed because a name may contain dots.
 */
export function afterIn(type: string, known: readonly string[]) {
  const rest = type.slice(AFTER_PREFIX.length);
  const [longest] = known
    .filter((name) => rest.startsWith(`${name}.`))
    .sort((a, b) => b.length - a.length);
  const delay = longest ?? /^\d+\.\d+(?=\.)|^[^.]*/.exec(rest)?.[0] ?? '';
  return { delay, stateId: rest.slice(delay.length + 1) };
}

/**
 * Splits the id that XState generates for an `invoke` without an `id` into the index of that
 * invocation and the state's id. Returns null for other ids.
 */
export function slotInId(id: string) {
  const [, index, stateId] = /^(\d+)\.(.+)$/s.exec(id) ?? [];
  return stateId === undefined ? null : { index: Number(index), stateId };
}

/**
 * Like `slotInId`, for the `src` that XState generates for logic that is written inline in an
 * `invoke`.
 */
export function slotInSrc(src: string) {
  return src.startsWith(INLINE_PREFIX) ? slotInId(src.slice(INLINE_PREFIX.length)) : null;
}

/**
 * Returns a state's id in the form for a lookup in XState, with `#` before it and its dots escaped.
 * XState would otherwise split the id at its dots.
 */
export function escapedId(id: string): string {
  return `#${String(id).replace(/[\\.]/g, '\\$&')}`;
}

/** The type of the event that XState raises when the state with this id is done. */
export function doneType(stateId: string): string {
  return `xstate.done.state.${stateId}`;
}
