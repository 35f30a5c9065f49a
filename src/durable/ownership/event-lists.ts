/** The event types of a machine, in the form in which a lease lists them. */
import { createHash } from 'node:crypto';
import type { AnyActorLogic } from 'xstate';
import { coreOf, covers, isMachine, statesOf } from '../../xstate/machines.ts';
import { deferredTypesOf } from '../machine/defer.ts';

/** Each renewal reads all lists, so a type takes only this many characters of its hash. */
const HASH_LENGTH = 6;
const MAX_TYPES = 1_000;

export interface MachineEvents {
  /** The sorted hashes of the exact types, as one string. */
  readonly list: string;
  /** Whether any state takes or defers the type, also by a wildcard. */
  knows(type: string): boolean;
}

/** Undefined for logic without states, which takes any event. */
export function eventsOf(logic: AnyActorLogic): MachineEvents | undefined {
  if (!isMachine(logic)) return undefined;
  const taken = statesOf(coreOf(logic).root).flatMap(([, node]) => [...node.transitions.keys()]);
  const all = new Set([...taken, ...deferredTypesOf(logic)]);
  const wildcards = [...all].filter((type) => type.endsWith('*'));
  const exact = [...all].filter((type) => !type.endsWith('*') && !type.startsWith('xstate.'));
  return {
    list: exact.map(hashOfType).sort().slice(0, MAX_TYPES).join(''),
    knows: (type) => all.has(type) || wildcards.some((wildcard) => covers(wildcard, type)),
  };
}

export function hashOfType(type: string): string {
  return createHash('sha256').update(type).digest('base64url').slice(0, HASH_LENGTH);
}

/** The hashes that `list` has, and `other` lacks. */
export function onlyIn(list: string, other: string): readonly string[] {
  const known = new Set(hashesIn(other));
  return hashesIn(list).filter((hash) => !known.has(hash));
}

function hashesIn(list: string): readonly string[] {
  const length = list.length / HASH_LENGTH;
  return Array.from({ length }, (_, at) => list.slice(at * HASH_LENGTH, (at + 1) * HASH_LENGTH));
}
