import type { EntityErrorReason } from '../../errors/durable.ts';

/** Why an event was rejected. A rejected event has no effect. */
export interface Refusal {
  readonly reason: EntityErrorReason;
  readonly cause: unknown;
}
