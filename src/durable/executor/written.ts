import type { RecordFormat } from '../record/envelope.ts';
import type { KeptOutput } from '../record/kept-outputs.ts';
import type { Outgoing } from '../record/message.ts';
import type { StoredAsks } from './asks.ts';
import type { Transitions } from './transition-log.ts';

/**
 * The contents of an entity's next write: the encoded record, and the messages and stored replies
 * (receipts) that are committed with it.
 */
export interface Written extends Pick<StoredAsks, 'answered' | 'receipts'> {
  readonly body: Uint8Array;
  readonly format: RecordFormat;
  /**
   * True if the record has deferred events that are waiting, or that were refused and have yet to
   * become dead letters.
   */
  readonly hasDeferred: boolean;
  /**
   * When the entity must next run without a request, in milliseconds since 1970; null for never.
   */
  readonly due: number | null;
  /** The deadline of the next delay, in milliseconds since 1970; null without delays. */
  readonly nextDelay: number | null;
  /** The wall-clock time at which the last pending request expires; 0 if there is none. */
  readonly awaitedUntil: number;
  /** The snapshot of the root machine. */
  readonly snapshot: {
    readonly status: string;
    readonly value?: unknown;
    readonly context?: unknown;
  };
  /**
   * True if the root machine has changed state since the last record, even if it has changed back.
   */
  readonly hasMoved: boolean;
  readonly messages: readonly Outgoing[];
  /** The transitions since the last record. Undefined if there are none or they are not logged. */
  readonly transitions: Transitions | undefined;
  /**
   * The step outputs that were kept when the entity halted, and that the machine has not consumed
   * yet.
   */
  readonly outputs: readonly KeptOutput[] | undefined;
}
