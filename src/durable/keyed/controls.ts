/** Validates the events with which `pause`, `resume`, `configure` and `drop` control a key. */
import type { StandardSchema } from '../../actors/running/standard-schema.ts';
import { optionProblem } from '../../errors/option-rules.ts';
import { fieldsOf } from '../../fields.ts';
import { DURABLE } from '../../limits/durable.ts';
import { QUEUES } from '../../limits/queues.ts';

const isWhole = (value: unknown, max: number) =>
  Number.isInteger(value) && Number(value) >= 1 && Number(value) <= max;

export const upTo = (max: number) =>
  [(value: unknown) => isWhole(value, max), `a whole number from 1 to ${max}`] as const;

export const SETTING_RULES = {
  perKey: upTo(QUEUES.maxPerKey),
  keyRate: [
    (value: unknown) => {
      const { count, perMs, ...others } = fieldsOf(value);
      const isRate = isWhole(count, 2 ** 31 - 1) && isWhole(perMs, 2 ** 31 - 1);
      return isRate && Object.keys(others).length === 0;
    },
    '{ count, perMs } with positive whole numbers, and a window of at most 24 days',
  ],
} as const;

/** Why the event is not a control; null if it is one. */
export function controlProblem(event: unknown): string | null {
  const { type, settings, ids } = fieldsOf(event);
  if (type === 'pause' || type === 'resume') return null;
  if (type === 'configure') return optionProblem(settings, SETTING_RULES);
  if (type !== 'drop') return 'a key takes only pause, resume, configure and drop: use add()';
  const isList = Array.isArray(ids) && ids.length <= DURABLE.maxLetters;
  if (isList && ids.every((id) => isWhole(id, Number.MAX_SAFE_INTEGER))) return null;
  return `ids must be a list of at most ${DURABLE.maxLetters} ids from items()`;
}

export const CONTROL_SCHEMA: StandardSchema = {
  '~standard': {
    version: 1,
    vendor: 'chartmesh',
    validate: (value) => {
      const message = controlProblem(value);
      return message === null ? { value } : { issues: [{ message }] };
    },
  },
};
