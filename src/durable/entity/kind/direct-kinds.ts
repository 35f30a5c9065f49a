/** Lists the options of a kind whose jobs may take the direct path (see `eligibility.ts`). */
import { always, type Eligible, hasOnly, ifUnset } from '../../sequence/eligibility.ts';
import type { EntityKind } from './kind.ts';

const KIND_FIELDS: Eligible<EntityKind> = {
  name: always,
  machine: always,
  version: always,
  minorVersion: always,
  migrations: always,
  input: always,
  schema: always,
  policies: always,
  keepHistoryMs: always,
  feeds: always,
  index: always,
  sorts: always,
  idleMs: always,
  forgetAfterMs: always,
  onceForMs: always,
  handOverMs: always,
  maxAwake: always,
  maxDeferred: always,
  keepAwake: always,
  schedule: always,
  debounces: ifUnset,
  scheduledVersion: ifUnset,
};

export function allowsDirect(kind: EntityKind): boolean {
  return kind.machine.plan !== null && hasOnly(kind, KIND_FIELDS);
}
