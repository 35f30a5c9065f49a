import type { StandardSchema } from '../../actors/running/standard-schema.ts';
import type { Policies } from '../compat/policies.ts';
import type { PreparedMachine } from '../executor/logic/prepare-machine.ts';
import type { Migrations } from '../executor/migration/migration.ts';
import type { Sort } from './sorted-fields.ts';

/** A kind of entity that this node serves. */
export interface EntityKind {
  readonly name: string;
  readonly machine: PreparedMachine;
  readonly version: number;
  readonly migrations: Migrations;
  /** Gives the input of an entity that its first event creates. Null if only `create` makes one. */
  readonly input: ((key: string) => unknown) | null;
  /** Checks each event from outside the entity. */
  readonly schema: StandardSchema | null;
  readonly policies: Policies;
  /** How long transitions stay in the history; null if the kind keeps no history. */
  readonly keepHistoryMs: number | null;
  /** The names of the feeds that receive each transition. */
  readonly feeds: readonly string[];
  /** The index functions, sorted by name. */
  readonly index: ReadonlyMap<string, (state: { readonly context: unknown }) => unknown>;
  /** The sort orders that `list` can return, sorted by name. */
  readonly sorts: ReadonlyMap<string, Sort>;
  /** An idle entity is unloaded from memory after this time. */
  readonly idleMs: number;
  /** A finished entity is removed after this time; null: never. */
  readonly forgetAfterMs: number | null;
  /** The deduplication window: how long the reply to an event with an idempotency key is kept. */
  readonly onceForMs: number;
  /** How long a stopping node may take to hand the kind's entities over to other nodes. */
  readonly handOverMs: number;
  /**
   * The maximum number of entities that are loaded at once on this node. Others wait for a slot.
   */
  readonly maxAwake: number;
  /** The keys of the entities that start by themselves and are never unloaded (singletons). */
  readonly keepAwake: ReadonlySet<string>;
}
