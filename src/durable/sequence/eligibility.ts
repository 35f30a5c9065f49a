/**
 * Lists everything that a job on the direct path may have. A field that is missing here sends the
 * job to XState's actors, and the compiler asks for an entry when one of the types gains a field.
 */
import { fieldsOf } from '../../fields.ts';
import type { StepRules } from '../machine/attempts.ts';
import type { EntityRecord, StoredActor, StoredChild } from '../record/entity-record.ts';

/** For each field, whether the direct path can run a job in which it has this value. */
export type Eligible<T> = { readonly [K in keyof Required<T>]: (value: T[K]) => boolean };

/** For a field that both paths handle with the same code. */
export const always = () => true;
export const ifUnset = (value: unknown) => !value;
const ifEmpty = (list: readonly unknown[] | null) => list?.length === 0;

/** Whether each field of the object is listed, and has an eligible value. */
export function hasOnly(object: unknown, eligible: object): boolean {
  const fields = fieldsOf(object);
  const checks = fieldsOf(eligible);
  for (const name in fields) {
    const check = checks[name];
    if (check !== always && (typeof check !== 'function' || !check(fields[name]))) return false;
  }
  return true;
}

/** The events of `on` and `onError` are eligible because they move the job to actors. */
export const CHART_FIELDS = {
  root: {
    id: always,
    initial: always,
    entry: always,
    on: always,
    states: always,
    context: always,
    output: always,
  },
  step: { invoke: always, on: always },
  invoke: { id: always, src: always, input: always, onDone: always, onError: always },
  final: { type: always },
};

export const STEP_FIELDS: Eligible<StepRules> = {
  run: always,
  key: always,
  retries: always,
  hasDefaultRetries: always,
  atMostOnce: always,
  trustsErrors: always,
  minDelayMs: always,
  maxDelayMs: always,
  timeoutMs: always,
  maySucceedLate: always,
  releaseAfterMs: always,
  reportMs: always,
  concurrency: always,
  limit: always,
  group: always,
  priority: always,
};

const RECORD_FIELDS: Eligible<EntityRecord> = {
  life: always,
  at: always,
  counter: always,
  firedAt: always,
  parent: always,
  jobTrace: always,
  asks: always,
  spilledUntil: always,
  root: (root) => hasOnly(root, ROOT_FIELDS),
  delays: ifEmpty,
  spent: ifEmpty,
  effects: ifEmpty,
  messages: ifEmpty,
  nested: ifUnset,
  deferred: ifUnset,
  failedStep: ifUnset,
};

const ROOT_FIELDS: Partial<Eligible<StoredActor>> = {
  status: (status) => status === 'active',
  value: always,
  context: always,
  output: (output) => output === undefined,
  error: (error) => error === undefined,
  historyValue: (history) => hasOnly(history, {}),
  children: (children = {}) => Object.keys(children).length === 1,
};

const CHILD_FIELDS: Eligible<StoredChild & Record<'systemId' | 'syncSnapshot', unknown>> = {
  src: always,
  snapshot: ({ status, step }) => status === 'active' && step !== undefined,
  isInvoked: (isInvoked) => isInvoked === true,
  id: ifUnset,
  systemId: ifUnset,
  syncSnapshot: (syncs) => syncs === false,
};

/** Whether the record's only work is the unfinished step that has the name of its state. */
export function isEligibleRecord(record: EntityRecord): boolean {
  const { value, children } = record.root;
  const child = typeof value === 'string' ? children?.[value] : undefined;
  if (child === undefined || child.src !== value) return false;
  return hasOnly(record, RECORD_FIELDS) && hasOnly(child, CHILD_FIELDS);
}
