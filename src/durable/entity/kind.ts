import type { PreparedMachine } from '../executor/logic/prepare-machine.ts';
import type { Migrations } from '../executor/migrations.ts';

/** A kind of entity that this node serves. */
export interface Kind {
  readonly name: string;
  readonly machine: PreparedMachine;
  readonly version: number;
  readonly migrations: Migrations;
  input(key: string): unknown;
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
