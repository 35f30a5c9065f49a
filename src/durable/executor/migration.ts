/** What a program writes into `migrate`: its types, and the check of its shape. */
import type { AnyStateMachine, InputFrom, SnapshotFrom, StateSchemaFrom } from 'xstate';
import { InvalidEntityOptionError } from '../../errors/durable.ts';
import { unknownName } from '../../errors/unknown-name.ts';
import { preview } from '../../errors.ts';

/** Each state of a machine, as in `'charging' | 'charging.calling'`. */
export type StatePath<TMachine> = TMachine extends AnyStateMachine
  ? PathsBelow<StateSchemaFrom<TMachine>>
  : never;

/** Any text for a machine without `setup`, whose states XState's types do not know. */
type PathsBelow<TState> = 0 extends 1 & TState
  ? string
  : TState extends { readonly states: infer TInner }
    ? {
        [TKey in keyof TInner & string]: TKey | `${TKey}.${PathsBelow<TInner[TKey]>}`;
      }[keyof TInner & string]
    : 'states' extends keyof TState
      ? string
      : never;

/** A part of `setup`, which the types of a machine show only as the argument of `provide`. */
type InSetup<TMachine, TPart extends string> = TMachine extends {
  provide(implementations: infer TParts): unknown;
}
  ? Required<NonNullable<TParts[TPart & keyof TParts]>>
  : Record<never, never>;

type Actors<TMachine> = InSetup<TMachine, 'actors'>;
type ActorName<TMachine> = keyof Actors<TMachine> & string;
type DelayName<TMachine> = keyof InSetup<TMachine, 'delays'> & string;
type Context<TMachine> = SnapshotFrom<TMachine> extends { context: infer T } ? T : never;

/** The way from a version to the next. It runs no action, and what it does not name stays. */
export interface Migration<TMachine = AnyStateMachine> {
  /** Old path to new path. Inner states, history states, delays and invocations follow. */
  readonly states?: Readonly<Record<string, StatePath<TMachine>>>;
  /** Old name in `setup` to new name; null drops the work. Running work keeps its key. */
  readonly actors?: Readonly<Record<string, ActorName<TMachine> | null>>;
  /** Old name in `setup`, or old number, to new name; null drops the delay. Deadlines stay. */
  readonly delays?: Readonly<Record<string, DelayName<TMachine> | null>>;
  /** Annotate `old` with the type of the old context. */
  readonly context?: (old: never) => Context<TMachine>;
  /** By new name: the input of running promises and steps. */
  readonly inputs?: {
    readonly [TName in ActorName<TMachine> as Actors<TMachine>[TName] extends AnyStateMachine
      ? never
      : TName]?: (old: never) => InputFrom<Actors<TMachine>[TName]>;
  };
  /** By new name: for invoked and spawned machines. */
  readonly children?: {
    readonly [TName in ActorName<TMachine> as Actors<TMachine>[TName] extends AnyStateMachine
      ? TName
      : never]?: Migration<Actors<TMachine>[TName]>;
  };
  /** New `after` and `invoke` that begin now for entities that are already in their state. */
  readonly start?: {
    readonly delays?: readonly DelayName<TMachine>[];
    readonly actors?: readonly ActorName<TMachine>[];
  };
}

/** A `Migration` whose machine is gone, so that only `check` can test its names. */
export interface UntypedMigration {
  readonly states?: Readonly<Record<string, string>>;
  readonly actors?: Readonly<Record<string, string | null>>;
  readonly delays?: Readonly<Record<string, string | null>>;
  readonly context?: (old: never) => unknown;
  readonly inputs?: Readonly<Record<string, ((old: never) => unknown) | undefined>>;
  readonly children?: Readonly<Record<string, UntypedMigration | undefined>>;
  readonly start?: { readonly delays?: readonly string[]; readonly actors?: readonly string[] };
}

/** The state of a machine as a migration by function gets it. */
export interface OldState {
  readonly value: unknown;
  /** Of `fromTransition`, this is the whole state, which need not be an object. */
  readonly context: Readonly<Record<string, unknown>>;
}

export interface MigratedState {
  readonly value: unknown;
  readonly context: unknown;
}

/** For what names cannot say, such as a state that depends on the context. */
export type MigrationFunction = (old: OldState) => MigratedState;

/**
 * By version: the way from there to the next version towards that of the machine. An entry of an
 * older version leads up; one of a newer version leads down, after a deploy was taken back.
 */
export type Migrations = Readonly<Record<number, UntypedMigration | MigrationFunction>>;

/** `Migrations` in which the two entries that lead to the machine are typed by it. */
export type MigrationsTo<TMachine, TVersion extends number> = {
  readonly [TFrom in Beside<TVersion>]?: Migration<TMachine> | MigrationFunction;
} & Migrations;

/** `N - 1 | N + 1`. The compiler counts with the lengths of lists, and not much beyond 500. */
type Beside<N, TBelow extends 0[] = []> = TBelow['length'] extends 500
  ? never
  : [...TBelow, 0]['length'] extends N
    ? TBelow['length'] | ([...TBelow, 0, 0]['length'] & number)
    : Beside<N, [...TBelow, 0]>;

/** Checks the option `migrate`, which may be undefined. @throws InvalidEntityOptionError */
export function checkMigrations(migrate: unknown): void {
  if (migrate === undefined) return;
  const isEntry = (entry: unknown) => isFunction(entry) || isTable(entry);
  // A list is an object with numbers as its keys, too.
  if (typeof migrate !== 'object' || !Object.values(migrate ?? {}).every(isEntry)) {
    const rule = 'an object with a function for each other version, or with a migration for it';
    throw wrong('migrate', rule, migrate);
  }
  for (const [version, entry] of Object.entries(migrate ?? {})) {
    if (isFunction(entry)) continue;
    if (!/^[1-9]\d*$/.test(version)) {
      throw wrong('each key of migrate', 'the version that its migration leaves', version);
    }
    checkMigration(entry, `migrate[${version}]`, []);
  }
}

const PARTS = ['states', 'actors', 'delays', 'context', 'inputs', 'children', 'start'];

/** `outer`: the migration of a machine that spawns itself may be its own child. */
function checkMigration(migration: unknown, place: string, outer: readonly unknown[]): void {
  if (outer.includes(migration)) return;
  const parts = tableAt(place, migration, PARTS);
  const each = (part: string, isRight: (value: unknown) => boolean, rule: string) => {
    for (const [name, value] of Object.entries(tableAt(`${place}.${part}`, parts[part]))) {
      if (!isRight(value)) throw wrong(`${place}.${part}.${name}`, rule, value);
    }
  };
  const isNameOrNull = (value: unknown) => value === null || isName(value);
  each('states', isName, "the new path of the state, such as 'open.unpaid'");
  each('actors', isNameOrNull, 'the new name of the actor, or null');
  each('delays', isNameOrNull, 'the new name of the delay, or null');
  each('inputs', (value) => value === undefined || isFunction(value), 'a function of the input');
  if (parts.context !== undefined && !isFunction(parts.context)) {
    throw wrong(`${place}.context`, 'a function of the old context', parts.context);
  }
  tableAt(`${place}.start`, parts.start, ['delays', 'actors']);
  const isNames = (value: unknown) => Array.isArray(value) && value.every(isName);
  each('start', (value) => value === undefined || isNames(value), 'a list of names');
  for (const [name, child] of Object.entries(tableAt(`${place}.children`, parts.children))) {
    checkMigration(child, `${place}.children.${name}`, [...outer, migration]);
  }
}

type Table = Readonly<Record<string, unknown>>;

/** An empty table for undefined. */
function tableAt(place: string, value: unknown, known?: readonly string[]): Table {
  if (value === undefined) return {};
  if (!isTable(value)) throw wrong(place, 'a plain object', value);
  const problem = known ? unknownName(Object.keys(value), known, 'part') : null;
  if (problem !== null) throw new InvalidEntityOptionError(`${place} has the ${problem}`);
  return value;
}

/** A `Map` or a promise would pass as a table without entries. */
function isTable(value: unknown): value is Table {
  return ['[object Object]', '[object Module]'].includes(Object.prototype.toString.call(value));
}

const isFunction = (value: unknown) => typeof value === 'function';
const isName = (value: unknown) => typeof value === 'string' && value !== '';

function wrong(place: string, rule: string, value: unknown): InvalidEntityOptionError {
  return new InvalidEntityOptionError(`${place} must be ${rule}, got ${preview(value)}`);
}
