/**
 * The action `startEntity` does nothing outside an entity. This file emits a warning when a room, a
 * singleton or a spawned actor uses it.
 */
import type { AnyActorRef } from 'xstate';
import { preview } from '../../errors.ts';
import { warnProcess } from '../../system/output.ts';
import { ON_IGNORED_START } from '../refs/entity-ref.ts';

/**
 * The most kinds that get a warning. The set needs a bound, because a machine may compute the name
 * of a kind at run time.
 */
const MAX_KINDS = 100;
const warnedKinds = new Set<string>();

/** Call it before the root actor starts. */
export function warnOfIgnoredStarts({ system }: AnyActorRef): void {
  Reflect.set(system, ON_IGNORED_START, warn);
}

function warn(kind: string): void {
  if (warnedKinds.has(kind) || warnedKinds.size >= MAX_KINDS) return;
  warnedKinds.add(kind);
  const text = `startEntity does nothing in a room, a singleton or a spawned actor, so no entity of ${preview(kind)} was created. Call create() of that kind in a step`;
  warnProcess(text, 'CHARTMESH_NOT_STARTED');
}
