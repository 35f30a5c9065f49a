/** Formats values, states and events for traces. */
import type { StateValue } from 'xstate';
import { inspectValue } from '../../../codec/visible.ts';
import { withNestedText } from '../../../errors/explained-text.ts';
import { cut } from '../../../errors.ts';
import { fieldsOf } from '../../../fields.ts';
import { EXPLORE } from '../../../limits/explore.ts';
import { afterIn, isAfter } from '../../../xstate/ids.ts';
import { INIT_EVENT } from '../../../xstate/logic.ts';

const UNABRIDGED = { depth: null, maxArrayLength: null, maxStringLength: null, compact: true };

/** The whole value, without the stacks of errors, which depend on the caller. */
export function serialize(value: unknown): string {
  const text = inspectValue(value, { ...UNABRIDGED, breakLength: Number.POSITIVE_INFINITY });
  return text.replace(/\n\s+(?:at |\.\.\. )[^\n{]*/g, '');
}

/** A value on one line of a trace. */
export function formatValue(value: unknown): string {
  return cut(serialize(value), EXPLORE.maxValueLength);
}

export function formatError(error: unknown): string {
  return withNestedText(String(fieldsOf(error).message ?? error), error);
}

export function formatState(value: StateValue | undefined): string {
  if (typeof value !== 'object') return value ?? '';
  const regions = Object.entries(value).map(([key, inner]) =>
    [key, formatState(inner)].filter(Boolean).join('.'),
  );
  return regions.length > 1 ? `(${regions.join(', ')})` : (regions[0] ?? '');
}

/** An event as the chart spells it: its type, `after patience`, `onDone` or `onError`. */
export function formatEvent(type: string): string {
  if (type === INIT_EVENT) return 'created';
  if (type.startsWith('xstate.done.')) return 'onDone';
  if (type.startsWith('xstate.error.')) return 'onError';
  return isAfter(type) ? `after ${afterIn(type, []).delay}` : type;
}
