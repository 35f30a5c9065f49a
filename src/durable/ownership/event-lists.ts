/**
 * Encodes the event types that a machine handles as a list of short hashes. A node stores that list
 * in its lease, so that other nodes can tell which events its machine accepts.
 */
import { createHash } from 'node:crypto';
import type { AnyActorLogic } from 'xstate';
import { coreOf, covers, isMachine, statesOf } from '../../xstate/machines.ts';
import { deferredTypesOf } from '../machine/defer.ts';

/**
 * The number of characters of an event type's hash that are stored. It is small, because each lease
 * renewal reads the lists of all nodes.
 */
const HASH_LENGTH = 6;
const MAX_TYPES = 1_000;

export interface MachineEvents {
  /** The sorted hashes of the machine's event types, without wildcards, joined into one string. */
  readonly list: string;
  /** Whether any state handles or defers this event type, either by name or through a wildcard. */
  knows(type: string): boolean;
}

/**
 * The event types that a machine handles. Undefined for logic without states, which accepts any
 * event.
 */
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
