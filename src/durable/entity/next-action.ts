/**
 * What a running entity does next, as a pure function. `Entity` collects the facts, carries out the
 * action, and asks again after each action that only prepares the machine.
 */
import type { Request } from './queue.ts';

export interface RunFacts {
  /** The shard is moving to another node. */
  readonly isLeaving: boolean;
  /** The record is marked as halted, and no `retry` is under way. */
  readonly isHalted: boolean;
  /** `expired`: the entity has finished, and its `forgetAfterMs` is over. */
  readonly record: 'missing' | 'present' | 'expired';
  /** The key is in `keepAwake`, and its machine has not failed to start. */
  readonly startsByItself: boolean;
  /**
   * True once the action `runDelays` has fired the delays that were due before the first queued
   * entry.
   */
  readonly hasRunDelays: boolean;
  /** True if the entity runs alone in crash-loop isolation, where each event gets its own write. */
  readonly isIsolated: boolean;
  /** Facts about the running machine. Null while it is not in memory. */
  readonly machine: MachineFacts | null;
  /** The head of the queue; null if it is empty. */
  readonly first: EntryFacts | null;
}

export interface MachineFacts {
  /** The machine has thrown, or has produced a value that cannot be stored. */
  readonly isInvalid: boolean;
  /** The machine takes no more input, because `retry` is about to restart it. */
  readonly isRestarting: boolean;
  /** The machine's state has changed, or effects have run, since the last write. */
  readonly hasUnstoredWork: boolean;
  /** A write of this machine has succeeded since it was loaded, so its effects have started. */
  readonly hasActed: boolean;
  /** The record from which the machine was restored has actions that have yet to run. */
  readonly hasRecoveredActions: boolean;
  /**
   * Some delays that were due before the first entry have yet to fire, because one write takes only
   * a limited number.
   */
  readonly hasDueDelays: boolean;
}

export interface EntryFacts {
  readonly type: Request['type'];
  /**
   * The entry needs a read of the store first: it is a placeholder for unread inbox rows, or it may
   * have a stored reply that has not been looked up.
   */
  readonly needsRead: boolean;
  /** The entry may be the reason why a write was refused, so it must run alone. */
  readonly isSuspect: boolean;
  /**
   * The machine's pending changes have already been written once, so that this entry can run alone.
   */
  readonly hasWaited: boolean;
}

/** The actions that only prepare the machine. Another action is chosen after each of them. */
type Preparation = 'restore' | 'start' | 'runDelays';

export type RunAction =
  | Preparation
  /** Write a last record for the next owner. */
  | 'leave'
  /** Drop the machine, and read the record again. */
  | 'reload'
  | 'read'
  | 'forget'
  /** Halt the entity, because the machine has failed in work that no queued event caused. */
  | 'halt'
  | 'restart'
  /** Store what the machine has done without an event from the queue, if anything. */
  | 'storeOwnWork'
  /** Store the machine's pending changes now, so that the first entry gets a write of its own. */
  | 'flush'
  | 'finishRetry'
  | 'runOne'
  | 'runBatch';

export function nextAction(facts: RunFacts): RunAction {
  const { record, machine, first } = facts;
  if (facts.isLeaving) return 'leave';
  // The record is marked as halted and no `retry` is under way, so the caller of the last `retry`
  // has given up. Drop the machine, which must not continue without that caller's repair.
  if (facts.isHalted) return 'reload';
  if (record === 'expired') return 'forget';
  if (machine === null && record === 'present') return 'restore';
  if (machine === null && facts.startsByItself) return 'start';
  if (machine?.isInvalid) return 'halt';
  if (first?.needsRead) return 'read';
  if (machine !== null && !facts.hasRunDelays) return 'runDelays';
  if (machine?.isRestarting) return 'restart';
  if (first === null || machine?.hasDueDelays) return 'storeOwnWork';
  const runsAlone = first.type === 'forget' || first.type === 'retry' || first.isSuspect;
  if (runsAlone && machine?.hasUnstoredWork && mustFlushBefore(first, machine)) return 'flush';
  if (first.type === 'forget') return 'forget';
  if (first.type === 'retry') return 'finishRetry';
  return runsAlone || facts.isIsolated ? 'runOne' : 'runBatch';
}

/**
 * Whether the machine's pending changes must be written before this entry runs. An entry normally
 * waits for one such write only, since a machine may produce new work without end.
 */
function mustFlushBefore({ type, hasWaited }: EntryFacts, machine: MachineFacts): boolean {
  if (!hasWaited) return true;
  // The entry has waited for one write already. Wait for another if that write failed. Otherwise a
  // `retry` would finish without having started any work, and a `forget` would drop stored actions
  // that have not run.
  return type === 'retry' ? !machine.hasActed : type === 'forget' && machine.hasRecoveredActions;
}
