/** Validates the definition of a kind of rooms. */
import type { AnyStateMachine } from 'xstate';
import { isMachine } from '../actors/moving/movable-machine.ts';
import { isSchema } from '../actors/running/standard-schema.ts';
import { keyFault } from '../errors/key-fault.ts';
import { InvalidShardingOptionError } from '../errors/sharding.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { ROOMS } from '../limits/rooms.ts';
import { checkOptionNames, timeOption } from '../sharding/requests/options.ts';
import { checkDefinition } from '../xstate/definition-mistakes.ts';
import { spawnedBy } from '../xstate/logic.ts';
import { actionsOf, coreOf, invokedBy, statesOf } from '../xstate/machines.ts';
import { checkXState } from '../xstate/probe.ts';
import { refuseXState6 } from '../xstate/unsupported.ts';
import type { RoomKind } from './room-types.ts';

const OPTIONS = ['name', 'machine', 'input', 'schema', 'forgetAfterMs', 'ifThrows', 'requireNames'];

// The registered symbols with which `durable/`, a higher layer, marks its values.
const KIND_OPTIONS = Symbol.for('chartmesh.kind');
const STEP_RULES = Symbol.for('chartmesh.step');
const STORED_HELPERS = [
  ['startEntity', Symbol.for('chartmesh.startedKind')],
  ['runEntity', Symbol.for('chartmesh.runEntity')],
  ['askEntity', Symbol.for('chartmesh.askEntity')],
] as const;

/** @throws InvalidShardingOptionError, InvalidArgumentError, UnsupportedXStateError */
export function checkedKind(given: RoomKind): RoomKind {
  const kind: RoomKind = Reflect.get(fieldsOf(given), KIND_OPTIONS) ?? given;
  checkOptionNames(kind, OPTIONS, ['input']);
  const { name, machine, schema, ifThrows } = kind;
  if (keyFault(name) || name.includes('/') || Buffer.byteLength(name) > ROOMS.maxNameBytes) {
    const rule = `name must be a string of 1 to ${ROOMS.maxNameBytes} bytes, without a slash`;
    throw new InvalidShardingOptionError(rule, name);
  }
  if (schema !== undefined && !isSchema(schema)) {
    throw new InvalidShardingOptionError('schema must implement Standard Schema v1');
  }
  timeOption(kind, 'forgetAfterMs', ROOMS);
  if (ifThrows !== undefined && ifThrows !== 'keep' && ifThrows !== 'end') {
    throw new InvalidShardingOptionError("ifThrows must be 'keep' or 'end'", ifThrows);
  }
  if (machine !== undefined) checkMachine(machine, name);
  return { ...kind };
}

function checkMachine(machine: unknown, name: string): void {
  refuseXState6(machine, `the machine of ${preview(name)}`);
  if (!isMachine(machine)) {
    throw new InvalidShardingOptionError('machine must be a state machine of XState 5', machine);
  }
  checkXState();
  checkDefinition(machine, name);
  for (const each of machinesIn(machine)) {
    for (const [place, part] of partsOf(coreOf(each))) {
      const helper = storedHelperIn(part);
      if (helper === undefined) continue;
      throw new InvalidShardingOptionError(
        `${place} of ${preview(name)} uses ${helper}, which needs a store. Remove it, or serve the kind with entities()`,
      );
    }
  }
}

/** The machine and the child machines that it declares, at any depth. */
export function machinesIn(machine: AnyStateMachine): ReadonlySet<AnyStateMachine> {
  // The loop also visits the child machines that it adds.
  const machines = new Set([machine]);
  for (const each of machines) {
    for (const [, part] of partsOf(coreOf(each))) if (isMachine(part)) machines.add(part);
  }
  return machines;
}

/**
 * Yields the states, actions and actors that a machine declares, each with a description of its
 * location for error messages.
 */
function* partsOf({ root, implementations }: AnyStateMachine): Generator<[string, unknown]> {
  for (const named of [implementations.actions, implementations.actors]) {
    for (const [name, part] of Object.entries(named)) yield [`${preview(name)} in the setup`, part];
  }
  for (const [, state] of statesOf(root)) {
    for (const part of [state, ...invokedBy(state), ...actionsOf(state)]) {
      yield [`the state ${preview(state.id)}`, spawnedBy(part)?.src ?? part];
    }
  }
}

function storedHelperIn(part: unknown): string | undefined {
  const fields = fieldsOf(part);
  if (fieldsOf(fields.meta).defer !== undefined) return 'meta.defer';
  if (fieldsOf(Reflect.get(fields, STEP_RULES)).limit) return 'a limit';
  return STORED_HELPERS.find(([, mark]) => mark in fields)?.[0];
}
