/**
 * Warns about data that still has its old structure after a migration. A migration's `context`
 * function converts only the context. The inputs of running steps and the payloads of waiting
 * events stay as the old version created them.
 */
import { fieldsOf } from '../../../fields.ts';
import type { StateNode } from '../../../xstate/machines.ts';
import type { EntityRecord, StoredActor } from '../../record/entity-record.ts';
import type { Incompatibility } from './incompatibilities.ts';
import { convertsContext, own, renamed, type Stage } from './migrations.ts';

/** An actor's context, before and after the migrations. */
export interface Contexts {
  readonly stored: unknown;
  readonly migrated: unknown;
}

/**
 * A running promise, step or request. `definition` is its `invoke`; undefined if it was spawned.
 */
interface Running {
  readonly storedSrc: string;
  readonly src: string;
  readonly snapshot: StoredActor;
  readonly definition: StateNode['invoke'][number] | undefined;
}

/** Compares a stored input, after `inputs`, with the one that the new version would compute. */
export function changedInput(
  { storedSrc, src, snapshot, definition }: Running,
  contexts: Contexts,
  stages: readonly Stage[],
): Incompatibility | null {
  // A request that has been sent no longer needs its input.
  const isWaiting = snapshot.status === 'active' && snapshot.asked === undefined;
  if (!isWaiting || snapshot.key === undefined || !stages.some(convertsContext)) return null;
  const isUnconverted = stages.some((stage, at) => {
    const name = renamed('actors', storedSrc, stages.slice(0, at + 1)) ?? src;
    return convertsContext(stage) && own(stage.names.inputs, name) === undefined;
  });
  if (!isUnconverted) return null;
  const fresh = definition && inputOf(definition.input, contexts.migrated);
  const part = `inputs: { '${src}': (old) => NEW_INPUT }`;
  const about = (what: string) =>
    ({
      reason: 'changed_shape',
      name: src,
      ofOne: `it runs '${src}' ${what}`,
      ofMany: `run \`${src}\` ${what}`,
      part,
    }) as const;
  if (fresh) {
    const path = differenceOf(fresh.input, snapshot.input, 'input');
    return path === null
      ? null
      : about(`with a stored \`${path}\` whose shape differs from what the new code computes`);
  }
  const path = differenceOf(contexts.stored, contexts.migrated, 'context');
  if (path === null || snapshot.input === undefined) return null;
  return about(`with an input that cannot be compared, and \`${path}\` has changed its shape`);
}

/**
 * Calls an `invoke`'s input function with the context. Returns null if the function throws or needs
 * more than the context, such as the event.
 */
function inputOf(given: unknown, context: unknown): { readonly input: unknown } | null {
  if (typeof given !== 'function') return { input: given };
  const unknown = {
    get: () => {
      throw new Error('only the context is stored');
    },
  };
  try {
    return {
      input: given(Object.defineProperties({ context }, { event: unknown, self: unknown })),
    };
  } catch {
    return null;
  }
}

/**
 * The path of the first part of `expected` that `actual` lacks or has with another type; null if
 * there is none. Null values and empty collections say nothing about a shape, and fit any.
 */
function differenceOf(expected: unknown, actual: unknown, path: string): string | null {
  if (expected === undefined || expected === null || actual === null) return null;
  if (expected === actual) return null;
  if (tagOf(expected) !== tagOf(actual)) return path;
  if (Array.isArray(expected) || expected instanceof Set || expected instanceof Map) {
    const [one, other] = [firstOf(expected), firstOf(actual)];
    return other === undefined ? null : differenceOf(one, other, `${path}[]`);
  }
  if (typeof expected !== 'object' || Object.getPrototypeOf(expected) !== Object.prototype)
    return null;
  for (const [key, part] of Object.entries(expected)) {
    const found = differenceOf(part, fieldsOf(actual)[key], `${path}.${key}`);
    if (found !== null) return found;
  }
  return null;
}

const tagOf = (value: unknown) => Object.prototype.toString.call(value);

function firstOf(collection: unknown): unknown {
  const hasValues =
    Array.isArray(collection) || collection instanceof Set || collection instanceof Map;
  return hasValues ? collection.values().next().value : undefined;
}

/** One warning for each type of the deferred and delayed events that have a payload. */
export function waitingEvents(record: EntityRecord, stages: readonly Stage[]): Incompatibility[] {
  if (!stages.some(convertsContext)) return [];
  const { waiting = [], queued = [] } = record.deferred ?? {};
  const types = [...waiting, ...record.delays]
    .filter(({ event }) => Object.keys(event).some((key) => key !== 'type' && key !== 'replyTo'))
    .map(({ event }) => event.type);
  return [...new Set([...types, ...queued.map(([type]) => type)])]
    .filter((type) => !type.startsWith('xstate.'))
    .map((type) => ({
      reason: 'waiting_event',
      name: type,
      ofOne: `its waiting event '${type}' keeps the old payload`,
      ofMany: `have a deferred or delayed event \`${type}\`, whose payload no migration converts`,
      advice: 'if its shape has changed, accept both shapes until those events have run',
    }));
}
