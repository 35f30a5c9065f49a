/**
 * Rejects machines that would behave differently in an entity than in plain XState. Each error says
 * how to fix the machine.
 */

import type { AnyActorLogic, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { NotStorableError, UnstorableMachineError } from '../../../errors/durable.ts';
import { UNNAMED_SPAWN } from '../../../errors/matched-texts.ts';
import { NEEDS_XSTATE_5 } from '../../../errors/xstate.ts';
import { preview } from '../../../errors.ts';
import { fieldsOf } from '../../../fields.ts';
import { isStuckAfterMs } from '../../../inventory/stuck-rule.ts';
import { spawnedBy } from '../../../xstate/logic.ts';
import {
  coreOf,
  invokedBy,
  nameInSetup,
  otherReleaseOf,
  replaces,
  statesOf,
} from '../../../xstate/machines.ts';
import { RECORD_LIMITS, RecordCodec } from '../../record/record-codec.ts';
import { actionsOf } from '../../unnamed-matching/inline-actions.ts';
import { ANY_REFERENCE } from './outward.ts';

const CONTEXTS = new RecordCodec(ANY_REFERENCE);

/**
 * Checks that the logic comes from a supported release of XState.
 *
 * @throws UnstorableMachineError
 */
export function checkRelease(logic: AnyActorLogic, name: string): void {
  const release = otherReleaseOf(logic);
  if (release === null) return;
  throw new UnstorableMachineError(`'${name}' is logic of ${release}, and ${NEEDS_XSTATE_5}`);
}

/**
 * Checks a machine's definition for problems that can be found without running it.
 *
 * @throws UnstorableMachineError
 */
export function checkMachine(machine: AnyStateMachine, name: string): void {
  for (const method of ['getPersistedSnapshot', 'restoreSnapshot'] as const) {
    if (!replaces(machine, method)) continue;
    throw new UnstorableMachineError(
      `'${name}' defines its own ${method}, but an entity stores its context itself: remove it, and change stored states with \`migrate\``,
    );
  }
  const core = coreOf(machine);
  const { actors, actions } = core.implementations;
  checkContext(core, name);
  for (const [path, state] of statesOf(core.root)) {
    const { stuckAfterMs = 0 } = fieldsOf(state.meta);
    if (!isStuckAfterMs(stuckAfterMs)) {
      throw new UnstorableMachineError(
        `meta.stuckAfterMs of state '${name}${path}' must be a non-negative number of milliseconds, got ${preview(stuckAfterMs)}`,
      );
    }
    for (const src of invokedBy(state)) {
      if (typeof src !== 'string' || src in actors) continue;
      throw notInSetup(`state '${name}${path}' invokes '${src}'`);
    }
    for (const [each] of actionsOf(state))
      checkSpawn(each, core, `state '${state.id}' of '${name}'`);
  }
  for (const [key, each] of Object.entries(actions)) {
    checkSpawn(each, core, `action '${key}' of '${name}'`);
  }
}

/**
 * Checks that a context that is given as a plain value can be stored. A context function cannot be
 * checked here, because its result is unknown until an entity starts.
 */
function checkContext({ config }: AnyStateMachine, name: string): void {
  const { context } = config;
  if (typeof context === 'function') return;
  try {
    CONTEXTS.write({ context }, RECORD_LIMITS);
  } catch (error) {
    if (!(error instanceof NotStorableError)) throw error;
    throw new UnstorableMachineError(`${error.path} of '${name}' ${error.reason}`);
  }
}

function checkSpawn(action: unknown, machine: AnyStateMachine, where: string): void {
  const spawned = spawnedBy(action);
  if (spawned === null) return;
  const { src } = spawned;
  if (typeof src !== 'string') {
    if (nameInSetup(machine, src) === undefined) throw unnamedLogic(where);
  } else if (!(src in machine.implementations.actors)) throw notInSetup(`${where} spawns '${src}'`);
}

export function notInSetup(what: string): UnstorableMachineError {
  return new UnstorableMachineError(`${what}, and its setup({ actors }) has no logic of that name`);
}

/**
 * The error for spawned logic that has no name in `setup`. Another process can find a stored
 * child's logic only by its name.
 */
export function unnamedLogic(who: string): UnstorableMachineError {
  return new UnstorableMachineError(
    `${who} ${UNNAMED_SPAWN}({ actors }): write setup({ actors: { worker: logic } }) for this machine, spawn 'worker', and pass what differs as \`input\``,
  );
}

/**
 * Returns a check for the snapshots of a machine whose `transition` the application has wrapped.
 * The check throws `UnstorableMachineError` if the wrapper adds a field to a snapshot, because
 * XState would not restore that field.
 */
export function fieldCheckOf(
  machine: AnyStateMachine,
  name: string,
): (snapshot: AnyMachineSnapshot) => void {
  let usual: object | undefined;
  return (snapshot) => {
    const { value, context } = snapshot;
    usual ??= coreOf(machine).resolveState({ value, context });
    for (const key in snapshot) {
      if (usual === undefined || key in usual) continue;
      throw new UnstorableMachineError(
        `the wrapper of '${name}' adds '${key}' to the snapshot, which XState does not restore: keep it in the context`,
      );
    }
  };
}
