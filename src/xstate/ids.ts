/** The names that XState makes up for delays and invocations. Each has the id of its state. */
import { AFTER_PREFIX, INLINE_PREFIX } from './logic.ts';

/** Whether the event with this id is that of an `after`, and not of `raise` or `sendTo`. */
export function isAfter(id: string | undefined): id is string {
  return typeof id === 'string' && id.startsWith(AFTER_PREFIX);
}

/** The parts of the event of an `after`. `known` has the names of delays, which may have dots. */
export function afterIn(type: string, known: readonly string[]) {
  const rest = type.slice(AFTER_PREFIX.length);
  const [longest] = known
    .filter((name) => rest.startsWith(`${name}.`))
    .sort((a, b) => b.length - a.length);
  const delay = longest ?? /^\d+\.\d+(?=\.)|^[^.]*/.exec(rest)?.[0] ?? '';
  return { delay, stateId: rest.slice(delay.length + 1) };
}

/** The parts of the id of an `invoke` that has none of its own; null for other ids. */
export function slotInId(id: string) {
  const [, index, stateId] = /^(\d+)\.(.+)$/s.exec(id) ?? [];
  return stateId === undefined ? null : { index: Number(index), stateId };
}

/** The same for the `src` of logic that is written into a state. */
export function slotInSrc(src: string) {
  return src.startsWith(INLINE_PREFIX) ? slotInId(src.slice(INLINE_PREFIX.length)) : null;
}

/** The id of a state as XState looks it up, which would otherwise split the id at its dots. */
export function escapedId(id: string): string {
  return `#${String(id).replace(/[\\.]/g, '\\$&')}`;
}

/** The type of the event with which the state with this id is done. */
export function doneType(stateId: string): string {
  return `xstate.done.state.${stateId}`;
}
