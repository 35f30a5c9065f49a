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
  /** The delays that were due before the first entry have been run in this pass. */
  readonly hasRunDelays: boolean;
  /** Crash-loop isolation wants a write for each event. */
  readonly isIsolated: boolean;
  /** Null while the machine is not in memory. */
  readonly machine: MachineFacts | null;
  /** The head of the queue; null if it is empty. */
  readonly first: EntryFacts | null;
}

export interface MachineFacts {
  /** It has thrown, or has produced a value that cannot be stored. */
  readonly isInvalid: boolean;
  /** It takes no more input, because `retry` is about to restart it. */
  readonly isRestarting: boolean;
  /** Its state has changed, or effects have run, since the last write. */
  readonly hasUnstoredWork: boolean;
  /** One of its writes has succeeded, so its effects have started. */
  readonly hasActed: boolean;
  /** The record that it was restored from has actions that have yet to run. */
  readonly hasRecoveredActions: boolean;
  /** More delays were due before the first entry than one write takes. */
  readonly hasDueDelays: boolean;
}

export interface EntryFacts {
  readonly type: Request['type'];
  /** It stands for unread inbox rows, or may have a receipt that has not been looked up. */
  readonly needsRead: boolean;
  /** It may be the reason why a write was refused. */
  readonly isSuspect: boolean;
  /** The machine's own work has already been stored for its sake. */
  readonly hasWaited: boolean;
}

/** These prepare the machine. */
type Preparation = 'restore' | 'start' | 'runDelays';

export type RunAction =
  | Preparation
  /** Write a last record for the next owner. */
  | 'leave'
  /** Drop the machine, and read the record again. */
  | 'reload'
  | 'read'
  | 'forget'
  /** Halt, since the machine's own work has failed. */
  | 'halt'
  | 'restart'
  /** Store what the machine has done by itself, if anything. */
  | 'storeOwnWork'
  /** The same, so that the first entry gets a write of its own afterwards. */
  | 'flush'
  | 'finishRetry'
  | 'runOne'
  | 'runBatch';

export function nextAction(facts: RunFacts): RunAction {
  const { record, machine, first } = facts;
  if (facts.isLeaving) return 'leave';
  // The caller of a `retry` has given up. The work must not continue without its repair.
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

/** An entry waits for one write only, since a machine may produce new work without end. */
function mustFlushBefore({ type, hasWaited }: EntryFacts, machine: MachineFacts): boolean {
  if (!hasWaited) return true;
  // If that write failed, a `retry` has started no work, and a `forget` would drop stored actions.
  return type === 'retry' ? !machine.hasActed : type === 'forget' && machine.hasRecoveredActions;
}
