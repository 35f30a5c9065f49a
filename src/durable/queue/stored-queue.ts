/**
 * Reads from a record which steps wait for permits, without restoring the machine. The result need
 * not be exact: a wrong queue entry (ticket) only wakes its entity, which then queues its real
 * steps.
 */
import type { AnyActorLogic } from 'xstate';
import { PERMITS } from '../../limits/steps.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import { coreOf, isMachine, logicIn } from '../../xstate/machines.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import type { StoredEntity } from '../entity/storage/stored-entity.ts';
import { hasOnlyQueuedSteps } from '../executor/queued-work.ts';
import type { RecordForm } from '../executor/record-form.ts';
import { type AttemptRules, isLimited } from '../machine/attempts.ts';
import { rulesFor } from '../machine/chosen-limit.ts';
import { rulesOf } from '../machine/step.ts';
import { positionOf } from '../machine/step-key.ts';
import type { Position } from '../machine/ticket-queue.ts';
import { isQueuedDue } from '../record/due-times.ts';
import type { StoredActor } from '../record/entity-record.ts';

interface StoredTicket {
  /** The step's actor ids from the root, as in `StepAttempt.path`. */
  readonly path: string;
  readonly name: string;
  readonly rules: AttemptRules;
  readonly position: Position;
}

export interface StoredQueue {
  readonly steps: readonly StoredTicket[];
  readonly nextDelay: number | null;
}

/**
 * Returns the waiting steps of a stored entity. Returns null if the entity has to be loaded
 * instead, as when it has other work or needs a migration.
 */
export function storedQueueOf(
  stored: StoredEntity,
  kind: EntityKind,
  form: RecordForm,
): StoredQueue | null {
  if (!isQueuedDue(stored.row?.due) || stored.isStopped || stored.attempts !== 0) return null;
  // With `maxAwake`, this could deadlock: an unloaded entity could get the permit but no slot to
  // load into, while the loaded entities hold all slots and wait for that permit.
  if (Number.isFinite(kind.maxAwake)) return null;
  try {
    const { envelope } = stored;
    if (envelope?.version !== kind.version) return null;
    const record = form.read(envelope.record);
    if (!hasOnlyQueuedSteps(record, 0)) return null;
    const steps = ticketsIn(record.root, kind.machine.source, []);
    if (steps.length === 0 || steps.length > PERMITS.maxSleepingSteps) return null;
    const deadlines = record.delays.map(({ due }) => due);
    const nextDelay = deadlines.length === 0 ? null : deadlines.reduce((a, b) => Math.min(a, b));
    return steps.includes(null)
      ? null
      : { steps: steps.filter((each) => each !== null), nextDelay };
  } catch {
    // Loading the entity meets the same error, and reports it.
    return null;
  }
}

/**
 * Null stands for a step for which the entity has to be loaded. Either the machine does not have
 * that step under its stored name and with a limit, or the step waits for a retry, whose time is
 * not among the record's delays.
 */
function ticketsIn(
  { children = {} }: StoredActor,
  machine: AnyActorLogic | undefined,
  parents: readonly string[],
): readonly (StoredTicket | null)[] {
  return Object.entries(children).flatMap(([id, { src, snapshot }]) => {
    if (snapshot.status !== 'active') return [];
    const entry = machine && isMachine(machine) && coreOf(machine).implementations.actors[src];
    const logic = entry ? logicIn(entry) : undefined;
    if (snapshot.key === undefined) return ticketsIn(snapshot, logic, [...parents, id]);
    if (snapshot.step?.status === 'paused') return [null];
    if (snapshot.step?.status !== 'queued') return [];
    const rules = logic && rulesOf(logic);
    const { queuedAt } = snapshot.step;
    if (rules === undefined || !isLimited(rules) || queuedAt === undefined) return [null];
    const path = JSON.stringify([...parents, id]);
    // One scan calls `limit`, `group` and `priority` for the jobs of many users.
    return runWithoutContext(() => {
      const position = positionOf(rules, snapshot.input, queuedAt);
      return [{ path, name: src, rules: rulesFor(rules, snapshot.input), position }];
    });
  });
}
