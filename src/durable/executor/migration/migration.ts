/** The types of the `migrate` option, and its validation. */

import type { AnyStateMachine, InputFrom, SnapshotFrom } from 'xstate';
import { InvalidEntityOptionError } from '../../../errors/durable.ts';
import { unknownName } from '../../../errors/unknown-name.ts';
import { preview } from '../../../errors.ts';
import type { StatePath } from '../../../xstate/state-path.ts';

export type { StatePath };

/**
 * The type of one part of a machine's `setup`, such as `actors`. A machine's type exposes those
 * parts only through the argument of `provide`.
 */
type InSetup<TMachine, TPart extends string> = TMachine extends {
  provide(implementations: infer TParts): unknown;
}
  ? Required<NonNullable<TParts[TPart & keyof TParts]>>
  : Record<never, never>;

type Actors<TMachine> = InSetup<TMachine, 'actors'>;
type ActorName<TMachine> = keyof Actors<TMachine> & string;
type DelayName<TMachine> = keyof InSetup<TMachine, 'delays'> & string;
type Context<TMachine> = SnapshotFrom<TMachine> extends { context: infer T } ? T : never;

/**
 * Describes how a stored entity changes from one version of its machine to the next. A migration
 * runs no actions, and leaves everything that it does not mention unchanged.
 *
 * It cannot finish an active entity or reopen a finished one, and does not change the stored
 * progress of steps. Its functions may run several times for one entity, so they must have no side
 * effects. The delay and `input` functions that it calls receive the event
 * `{ type: 'chartmesh.migrate' }`.
 *
 * The compiler checks the new names only in the migration to the current version, and cannot check
 * the type that you declare for an old context or input. Only `check` tests the earlier migrations.
 *
 * If the context contains references to actors or entities, return the same objects, without
 * copying them. A migration fails if it copies an actor or a `replyTo`, as `structuredClone` does,
 * or replaces an entity's address with a plain `{ kind, key }`. If you keep the address and also
 * make a copy of it, the copy is plain data, and `sendTo` throws if you use it as a target. During
 * a migration, a reference to a child has only its `id`, as a string. Compare children with `===`,
 * and other references with `equals`.
 *
 * `check` and `migrateAll` run without a node. They fail for an entity if its migration, or an
 * `assign` or guard of the work that it starts, calls a method of a reference, such as `send`. Send
 * such events with the action `sendTo` instead.
 */
export interface Migration<TMachine = AnyStateMachine> {
  /**
   * Maps old state paths to new ones. A state's children, history, delays and invocations move with
   * it. If a state had a custom `id` that the new version removes, refer to the old state as
   * `'#id'`.
   */
  readonly states?: Readonly<Record<string, StatePath<TMachine>>>;
  /**
   * Maps the old names of actors in `setup` to new names, as in `{ charge: 'chargeCard' }`. A
   * renamed actor that is running keeps its idempotency key. Null drops the actor. Null also drops
   * any delayed events that are addressed to that actor.
   */
  readonly actors?: Readonly<Record<string, ActorName<TMachine> | null>>;
  /**
   * Maps the old names of delays in `setup` to new names. A delay without a name, as in
   * `after: { 5000: ... }`, is identified by its number. A renamed delay that is pending keeps its
   * deadline. Null drops the delay.
   */
  readonly delays?: Readonly<Record<string, DelayName<TMachine> | null>>;
  /**
   * The delays to restart, by their new names. If such a delay is pending and not yet due, its
   * deadline is computed again, counting from the moment at which the entity is migrated.
   *
   * Run `migrateAll` afterwards, because otherwise an entity that is not in memory is migrated only
   * at its old deadline.
   */
  readonly reschedule?: readonly DelayName<TMachine>[];
  /**
   * Converts the context. Annotate `old` with the type of the old context. It does not convert
   * waiting events, or the inputs of running steps. For those inputs, use `inputs`.
   *
   * In a sequence, the changes to `input` and `results` also apply to the input of a waiting `step`
   * part, unless this migration has an entry for that step in `inputs`. If a later migration has
   * such an entry, its function may expect the unchanged input. The changes then apply only if that
   * later migration also has `context`, and if a dry run of the remaining migrations gives the step
   * the same data as the migrated context.
   *
   * Some parts of the step's input are left unchanged: a top-level field that the migration
   * removes, or from which it only removes nested fields, and any value that already differed from
   * the context. The input of an `invoke` and the items of an `each` stay as they are too. `check`
   * adds a note whenever a change to the context is not applied to one of these values. It also
   * notes the paths that change in a step's input.
   */
  readonly context?: (old: never) => Context<TMachine>;
  /** Converts the inputs of running promises and steps, keyed by the actor's new name. */
  readonly inputs?: {
    readonly [TName in ActorName<TMachine> as Actors<TMachine>[TName] extends AnyStateMachine
      ? never
      : TName]?: (old: never) => InputFrom<Actors<TMachine>[TName]>;
  };
  /** The migrations of invoked and spawned machines, keyed by the actor's new name. */
  readonly children?: {
    readonly [TName in ActorName<TMachine> as Actors<TMachine>[TName] extends AnyStateMachine
      ? TName
      : never]?: Migration<Actors<TMachine>[TName]>;
  };
  /**
   * Lists newly added `after` delays and `invoke` actors that must also start in entities that are
   * already in the state concerned. Without this, they start only when an entity enters the state.
   *
   * Such a delay starts at the moment when the entity is migrated. Work that has already run since
   * the state was entered is not repeated.
   *
   * After a rollback, an entity no longer remembers that it has completed an invocation which the
   * old machine lacks. If you then deploy this version again while the entity is still in that
   * state, the invocation runs again, with a new idempotency key. To prevent that, remove the actor
   * from `start` before you deploy again.
   */
  readonly start?: {
    readonly delays?: readonly DelayName<TMachine>[];
    readonly actors?: readonly ActorName<TMachine>[];
  };
}

/**
 * A `Migration` whose state, actor and delay names are not type-checked, because it leads to a
 * version other than the current one. If the machine is at version 3, the migration from 1 to 2
 * names the states and actors of version 2. The application has no machine of that version to take
 * types from, so only the command `check` can verify the names.
 */
export interface UntypedMigration {
  readonly states?: Readonly<Record<string, string>>;
  readonly actors?: Readonly<Record<string, string | null>>;
  readonly delays?: Readonly<Record<string, string | null>>;
  readonly reschedule?: readonly string[];
  readonly context?: (old: never) => unknown;
  readonly inputs?: Readonly<Record<string, ((old: never) => unknown) | undefined>>;
  readonly children?: Readonly<Record<string, UntypedMigration | undefined>>;
  readonly start?: { readonly delays?: readonly string[]; readonly actors?: readonly string[] };
}

/**
 * The state that a migration function receives.
 *
 * For changes that renaming cannot express, an entry of `migrate` can be a function that takes and
 * returns the root machine's `{ value, context }`. Such a function does not update the states that
 * history states remember.
 */
export interface OldState {
  readonly value: unknown;
  /**
   * The stored context. For `fromTransition` logic this is the whole state, which need not be an
   * object.
   */
  readonly context: Readonly<Record<string, unknown>>;
}

export interface MigratedState {
  readonly value: unknown;
  readonly context: unknown;
}

/**
 * A migration as a function, for changes that renaming cannot express, such as a state that depends
 * on the context.
 */
export type MigrationFunction = (old: OldState) => MigratedState;

/**
 * The migrations of a kind, keyed by the version that they start from. Each moves a record one
 * version closer to the current one. If the machine is at version 3, the entry 2 upgrades a record
 * from 2 to 3. The entry 4 downgrades a record from 4 to 3, which is needed after a deployment was
 * rolled back.
 */
export type Migrations = Readonly<Record<number, UntypedMigration | MigrationFunction>>;

/**
 * Like `Migrations`, but the entries for the versions just below and above `TVersion` are
 * type-checked against the machine.
 */
export type MigrationsTo<TMachine, TVersion extends number> = {
  readonly [TFrom in Beside<TVersion>]?: Migration<TMachine> | MigrationFunction;
} & Migrations;

/**
 * The two versions next to `N`: for example, `Beside<3>` is `2 | 4`. Types have no arithmetic, so
 * this counts by growing a tuple, which works for `N` up to about 500.
 */
type Beside<N, TBelow extends 0[] = []> = TBelow['length'] extends 500
  ? never
  : [...TBelow, 0]['length'] extends N
    ? TBelow['length'] | ([...TBelow, 0, 0]['length'] & number)
    : Beside<N, [...TBelow, 0]>;

/** Checks the option `migrate`, which may be undefined. @throws InvalidEntityOptionError */
export function checkMigrations(migrate: unknown): void {
  if (migrate === undefined) return;
  const isEntry = (entry: unknown) => isFunction(entry) || isTable(entry);
  // An array is accepted too, as an object with numeric keys.
  if (typeof migrate !== 'object' || !Object.values(migrate ?? {}).every(isEntry)) {
    const rule = 'an object with a migration, or a function, for each other version';
    throw wrong('migrate', rule, migrate);
  }
  for (const [version, entry] of Object.entries(migrate ?? {})) {
    if (isFunction(entry)) continue;
    if (!/^[1-9]\d*$/.test(version)) {
      throw wrong('each key of migrate', 'the version that its migration starts from', version);
    }
    checkMigration(entry, `migrate[${version}]`, []);
  }
}

const PARTS = [
  'states',
  'actors',
  'delays',
  'context',
  'inputs',
  'children',
  'start',
  'reschedule',
];

/**
 * Validates one migration and those of its children. `outer` lists the enclosing migrations, and
 * stops the recursion: a machine that spawns itself may list its migration as its own child.
 */
function checkMigration(migration: unknown, path: string, outer: readonly unknown[]): void {
  if (outer.includes(migration)) return;
  const parts = tableAt(path, migration, PARTS);
  const each = (part: string, isRight: (value: unknown) => boolean, rule: string) => {
    for (const [name, value] of Object.entries(tableAt(`${path}.${part}`, parts[part]))) {
      if (!isRight(value)) throw wrong(`${path}.${part}.${name}`, rule, value);
    }
  };
  const isNameOrNull = (value: unknown) => value === null || isName(value);
  each('states', isName, "the new path of the state, such as 'open.unpaid'");
  each('actors', isNameOrNull, 'the new name of the actor, or null');
  each('delays', isNameOrNull, 'the new name of the delay, or null');
  each('inputs', (value) => value === undefined || isFunction(value), 'a function of the input');
  if (parts.context !== undefined && !isFunction(parts.context)) {
    throw wrong(`${path}.context`, 'a function of the old context', parts.context);
  }
  tableAt(`${path}.start`, parts.start, ['delays', 'actors']);
  const isNames = (value: unknown) => Array.isArray(value) && value.every(isName);
  each('start', (value) => value === undefined || isNames(value), 'a list of names');
  if (parts.reschedule !== undefined && !isNames(parts.reschedule)) {
    throw wrong(`${path}.reschedule`, 'a list of names of delays', parts.reschedule);
  }
  for (const [name, child] of Object.entries(tableAt(`${path}.children`, parts.children))) {
    checkMigration(child, `${path}.children.${name}`, [...outer, migration]);
  }
}

type Table = Readonly<Record<string, unknown>>;

/** Validates a plain object, whose keys must be among `known`. Returns `{}` for undefined. */
function tableAt(path: string, value: unknown, known?: readonly string[]): Table {
  if (value === undefined) return {};
  if (!isTable(value)) throw wrong(path, 'a plain object', value);
  const problem = known ? unknownName(Object.keys(value), known, 'part') : null;
  if (problem !== null) throw new InvalidEntityOptionError(`${path} has the ${problem}`);
  return value;
}

/**
 * Whether the value is an ordinary object or a module. A `Map` or a promise is refused: it has no
 * enumerable properties, so it would be mistaken for an empty object.
 */
function isTable(value: unknown): value is Table {
  return ['[object Object]', '[object Module]'].includes(Object.prototype.toString.call(value));
}

const isFunction = (value: unknown) => typeof value === 'function';
const isName = (value: unknown) => typeof value === 'string' && value !== '';

function wrong(path: string, rule: string, value: unknown): InvalidEntityOptionError {
  return new InvalidEntityOptionError(`${path} must be ${rule}, got ${preview(value)}`);
}
