/** What an entity needs of its node. */
import type { Inventory } from '../../inventory/inventory.ts';
import type { Clock, Random } from '../../ports.ts';
import type { Foreign } from '../../wire/payload/foreign.ts';
import type { StoredMessage } from '../record/entity-record.ts';
import type { EnvelopeCodec } from '../record/envelope.ts';
import type { RecordCodec } from '../record/record-codec.ts';
import type { Life, StoreSession } from '../store/entity-store.ts';
import type { Kind } from './kind.ts';
import type { WaitingRoom } from './waiting-room.ts';

/** An entity, and the tenure of its shard under which this node serves it. */
export interface EntityPlace {
  readonly kind: Kind;
  readonly key: string;
  readonly shard: number;
  readonly life: Life;
  readonly epoch: number;
}

/** The messages of one entity for others, as long as this node serves it. */
export interface Deliveries {
  /**
   * Resolves with the answer of the receiver; rejects when the receiver refuses the message.
   * `isRepeated`: an earlier execution may have sent it, too.
   */
  deliver(message: StoredMessage, isRepeated: boolean): Promise<unknown>;
  /** The record holds the message no longer, so the receiver need not remember its key. */
  settled(message: StoredMessage): void;
  /** Another execution sends what has not arrived. */
  stop(): void;
}

export interface EntityHost {
  readonly store: StoreSession;
  readonly clock: Clock;
  readonly random: Random;
  readonly foreign: Foreign;
  readonly envelopes: EnvelopeCodec;
  /** For the `Answer` of each event with `once`. */
  readonly answers: RecordCodec;
  /** A delay of an entity has passed, so much too late. */
  readonly delayed?: ((lateMs: number) => void) | undefined;
  readonly troubled?: ((entity: string, error: unknown) => void) | undefined;
  /** For the requests of all entities. */
  readonly waiting: WaitingRoom;
  /** What this node runs. */
  readonly inventory?: Inventory | null | undefined;
  refTo(kind: string, key: string): object;
  isEntity(ref: object): boolean;
  /** `confirm` rejects when another node may have sent the messages, and more. */
  deliveries(confirm: () => Promise<void>): Deliveries;
  /** The store says that the shard belongs to another life. */
  refused(place: EntityPlace): void;
  /** The entity has no work here: it sleeps until `due`, in milliseconds since 1970. */
  asleep(place: EntityPlace, due: number | null): void;
  /** A new state is stored. */
  changed(place: EntityPlace, state: StoredState): void;
  /** The entity stands still: its own work has thrown, or its record does not fit. */
  halted(place: EntityPlace, error: unknown): void;
  /** The entity works again, or is gone. */
  resumed(place: EntityPlace): void;
}

export interface StoredState {
  /** Of the record; null when the store has none. */
  readonly tag: number | null;
  /** Undefined for an entity that does not exist. */
  readonly state: Readonly<Record<string, unknown>> | undefined;
}
