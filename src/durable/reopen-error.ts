/** The error of `reopen()`. */
import { ReasonError } from '../errors.ts';
import type { ReopenPlan } from './entity/commands/reopen-plan.ts';

const REOPEN_ADVICE = {
  hints: {
    not_found: 'Check the key. An entity that `forgetAfterMs` has deleted cannot be reopened.',
    not_finished:
      'Only a finished entity can be reopened. If it is active, send it an event. If it is halted, retry it. If it is unreadable, migrate it.',
    other_state: 'Check the key, and the final state that you passed as `from`.',
    debounced: 'A debounced key runs its latest input in a new job, so its old jobs stay finished.',
    bad_target: 'Choose another state, or correct the context with `changes`.',
    undecided:
      'List each risk of the plan in `accept`, or set `to` to a state after the work that must not run again.',
    changed: 'Repeat the call, and review the new plan.',
  },
  retryable: ['changed'],
} as const;

export type ReopenErrorReason = keyof typeof REOPEN_ADVICE.hints;

/** `reopen` was refused, and has changed nothing. */
export class ReopenError extends ReasonError<ReopenErrorReason> {
  readonly code = 'NOT_REOPENED';
  /** The entity, as `kind/key`. */
  readonly entity: string;
  /** Set for the reason `undecided`. */
  readonly plan: ReopenPlan | undefined;

  constructor(entity: string, reason: ReopenErrorReason, cause: string, plan?: ReopenPlan) {
    super(`${entity} was not reopened: ${cause}`, reason, REOPEN_ADVICE, undefined);
    this.entity = entity;
    this.plan = plan;
  }
}
