/** Labels for the parts of a machine that have no name of their own. */

import type { AnyStateNode } from 'xstate';
import { fieldsOf } from '../fields.ts';
import { durationText } from '../support/durations.ts';
import { afterIn } from '../xstate/ids.ts';
import { AFTER_PREFIX, guardsIn, INLINE_PREFIX } from '../xstate/logic.ts';

export function eventLabel(node: AnyStateNode, type: string): string {
  if (type === '') return 'at once';
  if (type === '*') return 'any event';
  if (type.startsWith(AFTER_PREFIX)) {
    const delay = delayOf(node, type);
    return `after ${typeof delay === 'number' ? durationText(delay) : delay}`;
  }
  for (const { id, src } of node.invoke) {
    const name = logicName(src, id);
    if (type === `xstate.done.actor.${id}`) return `${name} done`;
    if (type === `xstate.error.actor.${id}`) return `${name} failed`;
    if (type === `xstate.snapshot.${id}`) return `${name} changed`;
  }
  return type.startsWith('xstate.done.state.') ? 'done' : type;
}

/**
 * The label of an event that the chart does not name. A stored timer or a history entry keeps the
 * type of its `after` event when a deploy renames the state.
 */
export function formerEventLabel(type: string): string {
  if (!type.startsWith(AFTER_PREFIX)) return type;
  const { delay } = afterIn(type, []);
  return `after ${/^[\d.]+$/.test(delay) ? durationText(Number(delay)) : delay}`;
}

/** The delay of an `after` event, in milliseconds or by name. Null for other events. */
export function delayOf(node: AnyStateNode, type: string): number | string | null {
  const delayed =
    type.startsWith(AFTER_PREFIX) && node.after.find(({ eventType }) => eventType === type);
  if (!delayed) return null;
  return typeof delayed.delay === 'function' ? 'a while' : delayed.delay;
}

/**
 * The name of invoked logic. Inline logic takes the invocation's id, unless XState generated it.
 */
export function logicName(src: unknown, id: string): string {
  if (typeof src === 'string' && !src.startsWith(INLINE_PREFIX)) return src;
  return isGeneratedId(id) ? 'task' : id;
}

/** Whether XState has made up the id of an invocation, such as `0.order.paying`. */
export function isGeneratedId(id: string): boolean {
  return /^\d+\./.test(id);
}

/** The name of a guard, or `guard` for an anonymous function. */
export function guardText(guard: unknown): string {
  if (typeof guard === 'string') return guard;
  const { type, name } = fieldsOf(guard);
  const guards = guardsIn(guard);
  if (guards) {
    const inner = guards.map(guardText);
    return name === 'not' ? `not ${inner[0]}` : inner.join(` ${name} `);
  }
  return (
    [type, name].filter((text) => typeof text === 'string').find((text) => text !== '') ?? 'guard'
  );
}
