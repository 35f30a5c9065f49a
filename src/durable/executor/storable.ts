/**
 * Handles values that a record cannot hold, such as functions. There are two rules:
 * - Contexts, inputs, delayed events and the entity's output are stored whole, or the write fails.
 * - The results of children and the events of actions are trimmed: they are stored without their
 *   unstorable parts, and with a marker that causes a warning if they are read later. They are
 *   seldom read again, and must not halt an entity.
 */
import type { AnyActorRef } from 'xstate';
import { ActorRefBase } from '../../actors/association/actor-ref-base.ts';
import { errorFields, plainFieldsOf } from '../../codec/error-fields.ts';
import { isBytes, isDate, isMap, isSet } from '../../codec/realm.ts';
import { temporalParts } from '../../codec/temporal-parts.ts';
import { Walk } from '../../codec/walk.ts';
import { withNested } from '../../errors/nested.ts';
import { copyOfNested } from '../../errors/nested-copy.ts';
import { isError } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import { sourcesOf } from '../../xstate/actors.ts';
import { liveFieldsOf } from '../../xstate/snapshots.ts';
import type { StoredActor, StoredEffect } from '../record/entity-record.ts';
import { RecordCodec } from '../record/record-codec.ts';
import { isActor } from './logic/outward.ts';
import { type EndedState, keptStateOf } from './logic/placeholders.ts';
import { marked, withMarks } from './logic/trimmed.ts';

/**
 * Limits the work of trimming: at most this many nested values (objects, fields, elements) are
 * copied. An object such as a connection or a subscription can refer to a huge number of others.
 */
const MAX_VALUES = 10_000;
/** Each 100 characters of a string, or bytes of a buffer, count as one value for `MAX_VALUES`. */
const BYTES_PER_VALUE = 100;
const MAX_DEPTH = 32;

/** Decides which values can be stored in the record of an entity. */
export interface Storage {
  /** Why the value cannot be written; null if it can. */
  faultOf(value: unknown): string | null;
  /**
   * Whether the object is an actor reference that a record can store. Such an object is kept when
   * the unstorable parts of a value are removed.
   */
  isKnown(value: object): boolean;
}

/** Returns a copy of the stored actor in which its descendants' outputs and errors are storable. */
export function trimmedChildren(actor: StoredActor, storage: Storage): StoredActor {
  const children = Object.entries(actor.children ?? {}).map(([id, child]) => {
    const snapshot = trimmedChildren(child.snapshot, storage);
    const [output, error] = [kept(snapshot.output, storage), kept(snapshot.error, storage)];
    return [id, { ...child, snapshot: { ...snapshot, output, error } }];
  });
  return actor.children ? { ...actor, children: Object.fromEntries(children) } : actor;
}

/**
 * Removes the unstorable parts from the stored form of an effect. The effect itself runs with its
 * whole values; only a rerun after a crash sees the trimmed ones.
 */
export function trimmedEffect(effect: StoredEffect, storage: Storage): StoredEffect {
  const fields = Object.entries(effect);
  const faults = fields.map(([key, value]) => storage.faultOf({ [key]: value }));
  const trimmed = faults.find((fault) => fault !== null);
  if (trimmed === undefined) return effect;
  const copies = fields
    .filter(([key], at) => faults[at] !== null && ['event', 'params', 'context'].includes(key))
    .map(([key, value]) => [key, storableCopy(value, storage)]);
  return { ...effect, ...Object.fromEntries(copies), trimmed };
}

const PLAIN_CODEC = new RecordCodec({ toParts: () => null, fromParts: () => undefined });
const ENDED_LIMITS = { maxValues: MAX_VALUES, maxBytes: MAX_VALUES * BYTES_PER_VALUE };
/**
 * The storage rules for the snapshot of an ended actor. They allow only plain data and no actor
 * references, so that such a snapshot can neither form a cycle of actors nor hold a `replyTo`.
 */
const PLAIN_DATA: Storage = {
  faultOf: (value) => PLAIN_CODEC.faultOf(value, ENDED_LIMITS),
  isKnown: () => false,
};

const endedStates = new WeakMap<object, EndedState>();

/**
 * Returns the snapshot to store for a child that has ended or was stopped. The record keeps that
 * snapshot as long as some value, such as the context, still refers to the child.
 */
export function endedStateOf(actor: AnyActorRef): EndedState {
  const snapshot = withMarks(actor.getSnapshot());
  const known = keptStateOf(actor) ?? endedStates.get(snapshot);
  if (known) return known;
  const { status, value, tags, context, output, error } = snapshot;
  const sources = value === undefined ? undefined : sourcesOf(actor);
  const fields = Object.entries({ value, tags, context, output, error, sources })
    .filter(([, field]) => field !== undefined)
    .map(([key, field]) => [key, kept(field, PLAIN_DATA)]);
  // Store `active` as `stopped`, since this child will never run again after a restore. It can
  // still be `active` here, because XState does not stop the children of an actor that has failed.
  const state = { status: status === 'active' ? 'stopped' : status, ...Object.fromEntries(fields) };
  endedStates.set(snapshot, state);
  return state;
}

function kept(value: unknown, storage: Storage): unknown {
  const fault = value === undefined ? null : storage.faultOf({ value });
  return fault === null ? value : marked(storableCopy(value, storage), fault);
}

function storableCopy(value: unknown, storage: Storage): unknown {
  const limits = { maxDepth: MAX_DEPTH, maxValues: MAX_VALUES };
  const walk = new Walk({ ...limits, cut: () => undefined, visitsMapKeys: true });
  const copy = (part: unknown): unknown => {
    if (typeof part === 'string' || isBytes(part)) {
      const cost = part.length / BYTES_PER_VALUE;
      if (cost > walk.valuesLeft) return undefined;
      walk.valuesLeft -= cost;
      return part;
    }
    if (typeof part === 'function' || typeof part === 'symbol') return undefined;
    if (typeof part !== 'object' || part === null) return part;
    if (walk.limitAt(part) !== null) return undefined;
    if (isDate(part) || temporalParts(part) || storage.isKnown(part)) return part;
    if (isActor(part) || part instanceof ActorRefBase) return undefined;
    if (isError(part)) return errorFrom(part, walk.into(part, copy, partsOfError(part)));
    return walk.into(part, copy, firstParts(part, walk.valuesLeft));
  };
  return copy(value);
}

function firstParts(container: object, count: number): object {
  if (Array.isArray(container)) return container.slice(0, count);
  if (isSet(container)) return new Set([...container].slice(0, count));
  if (isMap(container)) return new Map([...container].slice(0, count));
  // Skip the fields of an XState snapshot that refer to live objects. `onSnapshot` events contain
  // whole snapshots.
  const skipped = ['__proto__', ...liveFieldsOf(container)];
  const fields = Object.entries(container).filter(
    ([key, each]) => !skipped.includes(key) && typeof each !== 'function',
  );
  return Object.fromEntries(fields.slice(0, count));
}

function partsOfError(error: Error): object {
  const { message, cause } = errorFields(error);
  return { message, cause, ...Object.fromEntries(plainFieldsOf(error)) };
}

/** Rebuilds an error from `parts`, the trimmed copy of `partsOfError(original)`. */
function errorFrom(original: Error, parts: unknown): Error {
  const { message = '', cause, ...fields } = fieldsOf(parts);
  const { name, code } = errorFields(original);
  const copy = new Error(String(message), { cause });
  withNested(copy, copyOfNested(original));
  return Object.assign(copy, { name }, code === undefined ? {} : { code }, fields);
}
