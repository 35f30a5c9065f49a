import type { StandardSchema } from '../../actors/running/standard-schema.ts';
import type { Policies } from '../compat/policies.ts';
import type { PreparedMachine } from '../executor/logic/prepare-machine.ts';
import type { Migrations } from '../executor/migration.ts';

/** A kind of entity that this node serves. */
export interface EntityKind {
  readonly name: string;
  readonly machine: PreparedMachine;
  readonly version: number;
  readonly migrations: Migrations;
  /** Of an entity that begins with its first event. Null: only `create` makes one. */
  readonly input: ((key: string) => unknown) | null;
  /** Checks each event from outside the entity. */
  readonly schema: StandardSchema | null;
  readonly policies: Policies;
  /** How long the steps stay in the history; null: the kind has none. */
  readonly keepHistoryMs: number | null;
  /** The names of the feeds that get each step. */
  readonly feeds: readonly string[];
  /** By name, in the order of the names. */
  readonly index: ReadonlyMap<string, (state: { readonly context: unknown }) => unknown>;
  /** An entity without work sleeps after this time. */
  readonly idleMs: number;
  /** A finished entity is removed after this time; null: never. */
  readonly forgetAfterMs: number | null;
  /** How long the answer of an event with `once` is known. */
  readonly onceForMs: number;
  /** How long a stop may take to hand the entities over. */
  readonly handOverMs: number;
  /** At most so many entities are awake on this node; others wait for a place. */
  readonly maxAwake: number;
  /** These never sleep. */
  readonly keepAwake: ReadonlySet<string>;
}
