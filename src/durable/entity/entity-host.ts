/** What an entity needs of its node. */
import type { EntityRef } from '../../actors/refs/entity-ref.ts';
import type { Inspect } from '../../actors/running/launch.ts';
import type { FailedAttempt } from '../../inspect/events.ts';
import type { Inventory } from '../../inventory/inventory.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Clock, Counters, Random } from '../../ports.ts';
import type { RecordForm } from '../executor/record-form.ts';
import type { RunningAttempts } from '../machine/running-attempts.ts';
import type { NodeTurns } from '../machine/turns.ts';
import type { EnvelopeCodec } from '../record/envelope.ts';
import type { Life, SentRow, SimulationHooks, StoreSession } from '../store/entity-store.ts';
import type { IdleCache } from './idle-cache.ts';
import type { EntityKind } from './kind.ts';
import type { Probation } from './probation.ts';
import type { Refusals } from './refusals.ts';

/** An entity, and the tenure of its shard under which this node serves it. */
export interface EntityPlace {
  readonly kind: EntityKind;
  readonly key: string;
  readonly shard: number;
  readonly life: Life;
  readonly epoch: number;
  /** When this node got the shard, in milliseconds since 1970. */
  readonly since: number;
}

export interface EntityHost {
  readonly node: NodeId;
  readonly store: StoreSession;
  readonly simulation: SimulationHooks | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly counters: Counters;
  readonly form: RecordForm;
  readonly envelopes: EnvelopeCodec;
  readonly probation: Probation;
  readonly turns: NodeTurns;
  readonly attempts: RunningAttempts;
  readonly idle: IdleCache;
  readonly refusals: Refusals;
  /** What this node runs. */
  readonly inventory: Inventory | null;
  /** Gets the inspection events of entities. Missing without the option `inspect`. */
  readonly inspect?: Inspect | undefined;
  refTo(kind: string, key: string): EntityRef;
  /** The store has these messages, or may have them: their receivers should look. */
  posted(rows: readonly SentRow[]): void;
  /** The store says that the shard belongs to another life. */
  refused(place: EntityPlace): void;
  /** The store has lost commits. */
  rewound(): void;
  /** The entity, as `kind/key`, stands still: its work has thrown, or its record does not fit. */
  halted(entity: string, error: unknown): void;
  /** A part of its work has failed, and the entity goes on. */
  troubled(entity: string, error: unknown): void;
  attemptFailed(entity: string, failure: FailedAttempt): void;
  /** Nothing comes of the event, and no caller hears of that. */
  dead(entity: string, event: unknown, error: unknown): void;
}
