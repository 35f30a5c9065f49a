/**
 * Runs `reopen` on the entity's node. The command either replies with a plan (a preview), or puts
 * the finished entity back into an active state. The plan is computed on a machine that is
 * discarded before any write, so none of its effects runs.
 */

import { type AnyStateMachine, matchesState } from 'xstate';
import { UnreadableRecordError } from '../../../errors/durable.ts';
import { explainedText } from '../../../errors/short-text.ts';
import { preview } from '../../../errors.ts';
import { positionText } from '../../../inventory/machine-record.ts';
import { secretsOfActor } from '../../../redaction/quoted-secrets.ts';
import { isSecretName, withoutQuoted } from '../../../redaction/redaction.ts';
import { coreOf, isMachine } from '../../../xstate/machines.ts';
import type { Execution } from '../../executor/execution.ts';
import { halts, unreadable } from '../../executor/migration/incompatibilities.ts';
import { reconcileRecord } from '../../executor/migration/reconcile.ts';
import { enterStates, REOPEN_EVENT, reopenedRecord } from '../../executor/reopening/entering.ts';
import { newFieldsIn, risksOf } from '../../executor/reopening/risks.ts';
import { stateAt, type Target, targetOf } from '../../executor/reopening/targets.ts';
import { withClock } from '../../machine/now.ts';
import { newerInputRefusal } from '../../record/debounced-parent.ts';
import type { EntityRecord } from '../../record/entity-record.ts';
import { eventHash } from '../../record/event-hash.ts';
import { REOPENING } from '../../record/request-id.ts';
import { partsOf, type SequenceContext } from '../../sequence/parts.ts';
import { reopenedContext, withItemsOf } from '../../sequence/reopened-context.ts';
import { merged } from '../repair/inputs.ts';
import type { CommandRequest } from '../requests/admin-command.ts';
import type { Command, CommandMachine, CommandResult } from '../requests/command.ts';
import { answered, failed, type Outcome } from '../requests/outcome.ts';
import type { EntityParts } from '../state/entity-parts.ts';
import { recordIn } from '../storage/deletion-rows.ts';
import { generationOf } from '../storage/next-row.ts';
import { notedError } from './noted-error.ts';
import { planOf, type ReopenPlan } from './reopen-plan.ts';

const RECEIPT_KEPT_MS = 90 * 86_400_000;

export type ReopenRefusal =
  'not_found' | 'not_finished' | 'other_state' | 'debounced' | 'bad_target' | 'changed';

/**
 * The reply to `reopen`: a plan, a refusal or a boolean. The boolean is true if this request has
 * reopened the entity, and false if an earlier request with the same idempotency key (`once`) did.
 */
export type ReopenAnswer =
  boolean | ReopenPlan | { readonly reason: ReopenRefusal; readonly text: string };

const reply = (value: ReopenAnswer): Outcome => answered({ value });
const refuse = (reason: ReopenRefusal, text: string): Outcome => reply({ reason, text });

export class ReopenCommand implements Command {
  readonly isActive = false;
  readonly isUrgent = false;
  readonly awaits = 'write';
  readonly #request: CommandRequest<'reopen'>;
  readonly #parts: EntityParts;

  constructor(request: CommandRequest<'reopen'>, parts: EntityParts) {
    this.#request = request;
    this.#parts = parts;
  }

  /**
   * The receipt's id includes the entity's generation. So if the entity is deleted and its key is
   * reused, the new entity can be reopened with the same `once`.
   */
  get receiptIds(): readonly [string] {
    const { record, host } = this.#parts;
    const born =
      record.row?.columns.born ?? generationOf(recordIn(record, host.form, new Map())?.life ?? '');
    return [REOPENING + eventHash([born, this.#request.reopening.once], host.form.outside)];
  }

  whenHalted(): Outcome {
    const { status } = this.#parts.record.row?.columns ?? {};
    return this.#repetition() ?? refuse('not_finished', `it is ${status}`);
  }

  run(runner: CommandMachine): CommandResult {
    const { execution, refusal } = runner;
    const { record, host, assignment } = this.#parts;
    const { envelope } = record;
    const { kind } = assignment;
    if (!execution || !envelope) return refuse('not_found', 'it does not exist');
    const repetition = this.#repetition();
    if (repetition) return repetition;
    if (refusal) return failed(refusal.reason, 'no', refusal.cause);
    const { source } = kind.machine;
    if (!isMachine(source)) return refuse('bad_target', 'its logic has no states');
    const before = reconcileRecord(host.form.read(envelope.record), envelope.version, kind).record;
    const obstacle = this.#obstacleIn(execution, before);
    if (obstacle) return obstacle;
    const newerInput = newerInputRefusal(before);
    if (newerInput) return refuse('debounced', newerInput);
    let outcome: Outcome | null;
    try {
      outcome = this.#reopen(runner, coreOf(source), before);
    } catch (error) {
      const secrets = secretsOfActor(before.root, host.inventory?.isSecret ?? isSecretName);
      const cause = (error instanceof UnreadableRecordError && error.cause) || error;
      outcome = refuse(
        'bad_target',
        notedError(
          explainedText(cause, '', (text) => withoutQuoted(text, secrets)),
          host,
        ),
      );
    }
    if (outcome) runner.discard();
    return outcome ?? { type: 'store', notes: [], halt: undefined };
  }

  /** `reopen` adds no note to the history, because it is recorded there as a transition. */
  notes(): readonly never[] {
    return [];
  }

  #repetition(): Outcome | null {
    const receipt = this.#parts.record.answerTo(this.receiptIds[0]);
    return receipt ? reply(receipt.print === this.#request.id) : null;
  }

  #obstacleIn(execution: Execution, { deferred, effects }: EntityRecord): Outcome | null {
    const { from } = this.#request.reopening;
    const { value } = execution.root.getSnapshot();
    const state = preview(positionText(value));
    if (!execution.isFinished) return refuse('not_finished', `it is active in ${state}`);
    if (execution.isDirty || deferred || effects.some(({ kind }) => kind !== 'start'))
      return refuse('not_finished', 'it still has actions to run, or deferred events to refuse');
    if (matchesState(from, value)) return null;
    return refuse('other_state', `it has finished in ${state}, and not in ${preview(from)}`);
  }

  /**
   * Returns the reply, which is a plan or a refusal. Returns null if the machine has been reopened
   * instead, and must now be stored.
   */
  #reopen(runner: CommandMachine, machine: AnyStateMachine, before: EntityRecord): Outcome | null {
    const { host, assignment } = this.#parts;
    const { from, to, changes, stamp } = this.#request.reopening;
    // `from` must be a final state. A parallel region, for example, would match however the entity
    // had finished.
    if (stateAt(machine, from).type !== 'final')
      return refuse('other_state', `${preview(from)} is not a final state`);
    const target = targetOf(machine, to);
    const { body, messages } = this.#enter(runner, machine, target, before).record();
    const after = host.form.read(Buffer.from(body));
    const { incompatibilities } = reconcileRecord(after, assignment.kind.version, assignment.kind);
    if (incompatibilities.some(halts)) throw unreadable(null, incompatibilities.filter(halts));
    const risks = [
      ...risksOf(machine, target, after, messages),
      ...newFieldsIn(changes, before.root.context),
    ];
    const plan = planOf(before, after, risks, this.#parts);
    if (stamp === null) return reply(plan);
    if (stamp !== plan.stamp) return refuse('changed', 'it or its plan has changed meanwhile');
    const { asks, replies } = this.#enter(runner, machine, target, before);
    const until = host.clock.wallNow() + RECEIPT_KEPT_MS;
    const ask = asks.begin({ id: this.receiptIds[0], print: this.#request.id, until, back: null });
    replies.close(ask, host.form.nothing);
    return null;
  }

  #enter(
    runner: CommandMachine,
    machine: AnyStateMachine,
    { value }: Target,
    before: EntityRecord,
  ) {
    const { reopening, by = null } = this.#request;
    const { from, to, changes } = reopening;
    const execution = runner.restoreEdited((record) =>
      reopenedRecord(record, machine, value, this.#contextFor(machine, record.root.context)),
    );
    const { root, transitions } = execution;
    const enter = () => execution.withClock(() => enterStates(root, machine));
    if (transitions)
      transitions.logAs({ type: REOPEN_EVENT, to, changes }, by, before.root, root, enter);
    else enter();
    if (execution.invalidation) throw execution.invalidation.cause;
    // It is an error if the machine finishes again in the same state, except for a sequence. Its
    // last part may be a `start`, which does its work without waiting, so that the sequence ends
    // immediately.
    if (execution.isFinished && !partsOf(machine) && matchesState(from, root.getSnapshot().value))
      throw new Error(`an \`always\` transition leads back to ${preview(from)}`);
    execution.moved();
    execution.markDirty();
    return execution;
  }

  #contextFor(machine: AnyStateMachine, stored: unknown): unknown {
    const { to, changes } = this.#request.reopening;
    const { form, clock } = this.#parts.host;
    // Copy the changes. One machine computes the plan and a second one applies it, and the first
    // may mutate its context.
    const copy = form.outside.read(form.outside.write(changes));
    const [parts, part = ''] = [partsOf(machine), ...to];
    if (!parts) return merged(stored, copy);
    const stray = Object.keys(changes).find((name) => !['input', 'results', 'each'].includes(name));
    if (stray !== undefined)
      throw new Error(
        `a sequence keeps its data in \`input\` and \`results\`, so put ${preview(stray)} there`,
      );
    const changed = merged(withItemsOf(parts, stored as SequenceContext, part), copy);
    const time = { now: () => clock.wallNow() };
    return withClock(time, () => reopenedContext(parts, changed as SequenceContext, part));
  }
}
