import type { Delivered } from '../../errors/actors.ts';
import { type EntityErrorReason, isEntityErrorReason } from '../../errors/durable.ts';
import type { Answer } from '../record/entity-record.ts';

/** The result of a request, at the node of the entity. */
export type Outcome =
  | { readonly type: 'answer'; readonly value: unknown }
  /**
   * Another node serves the entity, or the asker should try again because of `cause`. `mayHaveRun`:
   * the store may have a record with the event.
   */
  | { readonly type: 'moved'; readonly mayHaveRun?: boolean; readonly cause?: unknown }
  | Failure;

interface Failure {
  readonly type: 'failed';
  readonly reason: EntityErrorReason;
  readonly delivered: Delivered;
  readonly error: unknown;
}

export const DONE: Outcome = { type: 'answer', value: undefined };
export const MOVED: Outcome = { type: 'moved' };

/** Such a failure is over once the entity, or its store, has been repaired. */
export function isRepairable(reason: string): boolean {
  return reason === 'halted' || reason === 'unreadable' || reason === 'store';
}

export function answered(answer: Answer): Outcome {
  if ('value' in answer) return { type: 'answer', value: answer.value };
  const { reason, refused, isUnrun } = answer;
  return failed(
    isEntityErrorReason(reason) ? reason : 'not_storable',
    isUnrun ? 'no' : 'yes',
    new Error(refused),
  );
}

export function failed(reason: EntityErrorReason, delivered: Delivered, error: unknown): Failure {
  return { type: 'failed', reason, delivered, error };
}
