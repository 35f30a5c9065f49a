/**
 * Applies migrations to the names and values in a stored record, one version at a time. This module
 * never looks at the machine's chart; `reconcile.ts` checks the result against it.
 */
import type { AnyActorLogic } from 'xstate';
import { fieldsOf } from '../../../fields.ts';
import { withQuotable } from '../../../redaction/quoted-secrets.ts';
import { isSecretName, secretsIn } from '../../../redaction/redaction.ts';
import { runContained } from '../../../system/no-context.ts';
import { missingIn, withMissing } from '../../../xstate/if-missing.ts';
import type { StoredActor } from '../../record/entity-record.ts';
import { watchReferences } from './copied-references.ts';
import {
  failedIfMissing,
  failedMigration,
  IncompatibilityError,
  noMigration,
} from './incompatibilities.ts';
import { watchInvalidValues } from './lost-values.ts';
import type { MigrationFunction, Migrations, OldState, UntypedMigration } from './migration.ts';

/** One step of a chain of migrations: it takes one actor from the version `from` to the next. */
export interface Stage {
  readonly from: number;
  /**
   * The migration, if it is written as an object with `states`, `actors` and so on; otherwise `{}`.
   */
  readonly names: UntypedMigration;
  /** The migration, if it is written as a function. */
  readonly change: MigrationFunction | null;
}

/**
 * The migrations that lead from the `stored` version to the `present` one, in order.
 *
 * @throws IncompatibilityError when a migration is missing
 */
export function stagesOf(migrations: Migrations, stored: number, present: number): Stage[] {
  const stages: Stage[] = [];
  for (let from = stored; from !== present; from += Math.sign(present - stored)) {
    const entry = migrations[from];
    if (entry === undefined) throw new IncompatibilityError(noMigration(stored, present, from));
    const isFunction = typeof entry === 'function';
    stages.push({ from, names: isFunction ? {} : entry, change: isFunction ? entry : null });
  }
  return stages;
}

export const convertsContext = ({ names, change }: Stage) =>
  change !== null || names.context !== undefined;

/** Reads only own properties, since a state or an actor may be called `constructor`. */
export function own<T>(table: Readonly<Record<string, T>> | undefined, key: string): T | undefined {
  return table && Object.hasOwn(table, key) ? table[key] : undefined;
}

/** The name of an actor or a delay after all migration stages; null if one of them drops it. */
export function renamed(part: 'actors' | 'delays', name: string, stages: readonly Stage[]) {
  let present: string | null = name;
  for (const { names } of stages) {
    const next: string | null | undefined = own(names[part], present);
    if (next === null) return null;
    present = next ?? present;
  }
  return present;
}

/**
 * The names of the actors or delays that the migrations list under `start`. These are new in a
 * state, and must also start in entities that are already in that state. If a later migration
 * renames one, the result has the new name.
 */
export function started(part: 'actors' | 'delays', stages: readonly Stage[]): readonly string[] {
  return stages.flatMap(({ names }, at) =>
    (names.start?.[part] ?? []).flatMap((name) => renamed(part, name, stages.slice(at + 1)) ?? []),
  );
}

/**
 * The delays whose deadlines are to be computed again, as the migrations list them under
 * `reschedule`. If a later migration renames one, the result has the new name.
 */
export function rescheduled(stages: readonly Stage[]): readonly string[] {
  return stages.flatMap(({ names }, at) =>
    (names.reschedule ?? []).flatMap((name) => renamed('delays', name, stages.slice(at + 1)) ?? []),
  );
}

/** The keys from the root of a machine to a state. */
export type Path = readonly string[];

/**
 * Applies a migration's `states`, which maps old state paths to new ones. The longest listed prefix
 * of `path` is replaced, so descendants move with their ancestor: `{ open: 'active' }` turns
 * `open.paying` into `active.paying`.
 */
export function movedPath(path: Path, { states }: UntypedMigration): Path {
  for (let length = states ? path.length : 0; length > 0; length -= 1) {
    const target = own(states, path.slice(0, length).join('.'));
    if (target !== undefined) return [...target.split('.'), ...path.slice(length)];
  }
  return path;
}

/** An active state without active child states. */
export interface Leaf {
  readonly path: Path;
  /**
   * The state's path before the last migration was applied. Error messages use it to say what to
   * add to that migration.
   */
  readonly before: Path;
}

/**
 * Applies the migrations to an actor's state value and context. `observer` gets the stored context,
 * and then the result of each migration.
 *
 * @throws IncompatibilityError when a migration function fails
 */
export function migratedState(
  stored: StoredActor,
  stages: readonly Stage[],
  observer?: { add(context: unknown): void },
) {
  let { value, context } = stored;
  let leaves = leavesOf(value);
  for (const stage of stages) {
    const { from, names, change } = stage;
    observer?.add(context);
    if (change === null) {
      context = migratedContext(context, [stage]);
      leaves = leaves.map(({ path }) => ({ path: movedPath(path, names), before: path }));
      if (names.states && value !== undefined) value = stateValueOf(leaves.map(({ path }) => path));
      continue;
    }
    const old = { value, context: context as OldState['context'] };
    const next = fieldsOf(guarded(from, old, () => change(old)));
    if (!('value' in next && 'context' in next)) {
      throw new IncompatibilityError(failedMigration(from, 'must return { value, context }'));
    }
    ({ value, context } = next);
    leaves = leavesOf(value);
  }
  observer?.add(context);
  return { value, context, leaves };
}

/**
 * Adds the fields of the machine's `meta.ifMissing` that the context lacks.
 *
 * @throws IncompatibilityError
 */
export function filledContext(machine: AnyActorLogic | null, context: unknown): unknown {
  if (machine === null || missingIn(machine, context).length === 0) return context;
  try {
    return runContained(() => withMissing(machine, context));
  } catch (cause) {
    const quoting = withQuotable(cause, secretsIn(context, isSecretName));
    throw new IncompatibilityError(failedIfMissing(quoting));
  }
}

/**
 * Applies the `context` function of each migration that is written as an object.
 *
 * @throws IncompatibilityError
 */
export function migratedContext(context: unknown, stages: readonly Stage[]): unknown {
  return stages.reduce((old, { from, names }) => rewritten(from, names.context, old), context);
}

/**
 * Applies a parent's migrations to one of its stored child actors. Returns null if a migration
 * drops the child. Otherwise it returns:
 * - the child's new name in `setup`,
 * - its snapshot, with the migrated input,
 * - the migrations to apply to the child itself, which the parent's migrations list under
 *   `children`.
 *
 * `follower` converts the input for each migration that converts the context without `inputs`.
 */
export function migratedChild(
  name: string,
  stored: StoredActor,
  stages: readonly Stage[],
  follower?: { follow(name: string, input: unknown, stageIndex: number): unknown },
) {
  let [src, snapshot] = [name, stored];
  const inner: Stage[] = [];
  const present = renamed('actors', name, stages);
  if (present === null) return null;
  const isConverted = stages.some(({ names }) => names.inputs);
  const checkValues = isConverted ? watchInvalidValues(stored.input, 'input') : null;
  for (const [index, stage] of stages.entries()) {
    const { from, names } = stage;
    src = own(names.actors, src) ?? src;
    const change = snapshot.status === 'active' ? own(names.inputs, src) : undefined;
    if (change) snapshot = { ...snapshot, input: rewritten(from, change, snapshot.input) };
    else if (follower && snapshot.status === 'active' && convertsContext(stage))
      snapshot = { ...snapshot, input: follower.follow(present, snapshot.input, index) };
    inner.push({ from, names: own(names.children, src) ?? {}, change: null });
  }
  checkValues?.(snapshot.input);
  return { src, snapshot, stages: inner };
}

export function rewritten(
  from: number,
  change: ((old: never) => unknown) | undefined,
  old: unknown,
) {
  if (change === undefined) return old;
  const next = guarded(from, old, () => change(old as never));
  if (next instanceof Promise) {
    // The promise is refused below. Catch its rejection, which would otherwise crash the process.
    next.catch(() => {});
    throw new IncompatibilityError(failedMigration(from, 'has an async function'));
  }
  // Refuse `undefined`: a forgotten `return` would erase the context of each entity.
  if (next === undefined && old !== undefined) {
    throw new IncompatibilityError(failedMigration(from, 'has a function that returns nothing'));
  }
  return next;
}

function guarded(from: number, old: unknown, run: () => unknown): unknown {
  const hasCopiedReference = watchReferences(old);
  let result: unknown;
  try {
    result = runContained(run);
  } catch (cause) {
    const quoting = withQuotable(cause, secretsIn(old, isSecretName));
    throw new IncompatibilityError(failedMigration(from, 'has thrown', quoting));
  }
  if (!hasCopiedReference(result)) return result;
  const what =
    'copies a reference, as structuredClone and JSON do: return the original reference instead';
  throw new IncompatibilityError(failedMigration(from, what));
}

function leavesOf(value: unknown): readonly Leaf[] {
  return pathsIn(value).map((path) => ({ path, before: path }));
}

function pathsIn(value: unknown): readonly Path[] {
  if (typeof value !== 'object' || value === null) return [[String(value)]];
  const entries = Object.entries(value);
  if (entries.length === 0) return [[]];
  return entries.flatMap(([key, inner]) => pathsIn(inner).map((path) => [key, ...path]));
}

/**
 * Builds an XState state value from state paths: `[['open', 'paying']]` becomes
 * `{ open: 'paying' }`. A migration that is written as a function receives the state in this form.
 */
function stateValueOf(paths: readonly Path[]): unknown {
  const keys = [...new Set(paths.flatMap((path) => path.slice(0, 1)))];
  if (keys.length === 1 && paths.every(({ length }) => length <= 1)) return keys[0];
  const below = (key: string) => paths.filter(([first]) => first === key).map((p) => p.slice(1));
  return Object.fromEntries(keys.map((key) => [key, stateValueOf(below(key))]));
}
