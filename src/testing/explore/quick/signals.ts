/**
 * The inputs and outputs of an entity in the quick search, in a form that many runs can share.
 * Values are encoded, so that no run can change them. An open call, attempt or permit is identified
 * by a small number, its `slot`.
 */
import type { SentRow } from '../../../durable/store/entity-store.ts';
import type { Delivered } from '../../../errors/actors.ts';
import type { EntityErrorReason } from '../../../errors/durable.ts';
import type { FakedStep } from '../core/faked-kinds.ts';
import type { QuotaRules } from './quota.ts';

export interface Call {
  readonly mode: 'ask' | 'send' | 'create' | 'retry';
  readonly event: Uint8Array;
  /** The request id of the call's idempotency key. */
  readonly once: string | null;
  readonly by: string | undefined;
  readonly timeoutMs: number;
}

/** For each step with `concurrency`, how many attempts of other entities hold or want a permit. */
export type Taken = readonly (readonly [semaphore: number, count: number])[];

export type Input =
  /** Comes before the other inputs of a batch. It is left out if `counts` is empty. */
  | { readonly type: 'taken'; readonly counts: Taken }
  | { readonly type: 'grant'; readonly slot: number }
  /** With `isDown`, the rows only reach the inbox, since no process runs. */
  | { readonly type: 'rows'; readonly rows: readonly SentRow[]; readonly isDown: boolean }
  | { readonly type: 'call'; readonly slot: number; readonly call: Call }
  | {
      readonly type: 'resolve' | 'report';
      readonly slot: number;
      readonly value: Uint8Array;
      /** True if the fake had read `progress` before this report. */
      readonly isResumable?: boolean | undefined;
    }
  /** The attempt's response is delayed, and its call stays open at its timeout. */
  | { readonly type: 'outlast'; readonly slot: number }
  /** An error is passed as it is, since guards may test its class. */
  | { readonly type: 'reject'; readonly slot: number; readonly error: unknown }
  /** `commit`: the pending write is stored. `tick`: the next timer fires. */
  | { readonly type: 'commit' | 'tick' };

export type Reply =
  | { readonly value: Uint8Array }
  | { readonly reason: EntityErrorReason; readonly delivered: Delivered; readonly error: unknown };

export interface AttemptStart {
  readonly type: 'attempt';
  readonly slot: number;
  readonly step: FakedStep;
  /** The arguments of the step, without `signal`, `call` and `report`. */
  readonly args: Uint8Array;
}

export interface PermitRequest {
  /** The name of a limit, or the number of a step with `concurrency`. */
  readonly semaphore: string | number;
  readonly rules: QuotaRules;
  /** Identifies the step within its entity, as `StepAttempt.path` does. */
  readonly path: string;
  readonly group: string;
  readonly priority: number;
  /** Whether the entity has taken a free permit at once, and so needs no `grant`. */
  readonly isGranted: boolean;
}

export type PermitOutput =
  | { readonly type: 'enter'; readonly slot: number; readonly request: PermitRequest }
  | { readonly type: 'start'; readonly slot: number }
  | { readonly type: 'leave'; readonly slot: number; readonly pauseMs: number };

export type Output =
  | AttemptStart
  | PermitOutput
  | { readonly type: 'reply'; readonly slot: number; readonly reply: Reply }
  | {
      readonly type: 'abort';
      readonly slot: number;
      readonly reason: unknown;
      readonly staysOpen: boolean;
    };

/**
 * The lowest free slot. The entity and the run allocate slots separately, and this common rule
 * makes them agree.
 */
export function freeSlot(slots: readonly unknown[]): number {
  let slot = 0;
  while (slots[slot] !== undefined) slot += 1;
  return slot;
}
