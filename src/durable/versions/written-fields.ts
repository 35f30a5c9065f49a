/**
 * Reads the names of a machine's context fields from its definition. It never calls a `context`
 * function, which may have side effects, or may never end for an input that was made up.
 */
import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { fieldsOf } from '../../fields.ts';
import { ifMissingOf } from '../../xstate/if-missing.ts';
import { coreOf, isMachine } from '../../xstate/machines.ts';
import { partsOf } from '../sequence/parts.ts';
import { type Field, returnedFields } from './returned-fields.ts';

export interface WrittenFields {
  /** The keys of a constant context, or those that a function's object literal spells out. */
  readonly all: readonly string[];
  /** Those of them that `meta.ifMissing` supplies. */
  readonly filled: readonly string[];
  /** Those of them that a stored instance needs, and does not get from `meta.ifMissing`. */
  readonly needed: readonly string[];
}

/** Null if the fields are unknown, or if the context is not the application's to define. */
export function writtenFieldsOf(logic: AnyActorLogic): WrittenFields | null {
  if (!isWatchable(logic)) return null;
  const ifMissing = ifMissingOf(logic) || {};
  const given: unknown = coreOf(logic).config.context;
  const fields = typeof given === 'function' ? returnedFields(String(given)) : fieldsIn(given);
  if (fields === null) return null;
  const needed = fields.filter((each) => !each.isPassedOn && !Object.hasOwn(ifMissing, each.name));
  const all = fields.map(({ name }) => name);
  const filled = all.filter((name) => Object.hasOwn(ifMissing, name));
  return { all, filled, needed: needed.map(({ name }) => name) };
}

/** Whether the machine has a `context` function whose fields cannot be read. */
export function isUnwatched(logic: AnyActorLogic): boolean {
  return isWatchable(logic) && writtenFieldsOf(logic) === null;
}

function isWatchable(logic: AnyActorLogic): logic is AnyStateMachine {
  return isMachine(logic) && !partsOf(logic) && ifMissingOf(logic) !== false;
}

function fieldsIn(constant: unknown): readonly Field[] {
  return Object.entries(fieldsOf(constant))
    .filter(([, value]) => value !== undefined)
    .map(([name]) => ({ name, isPassedOn: false }));
}
