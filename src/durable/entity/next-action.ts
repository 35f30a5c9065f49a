/**
 * `nextAction` is the pure function that decides what a running entity does next. `Runner` collects
 * its inputs (`RunFacts`), and carries out the chosen action.
 */
import type { Request } from './queue.ts';

export interface RunFacts {
  /** The shard is moving to another node. */
  readonly isLeaving: boolean;
  /** The record is marked as halted, and no `retry` is under way. */
  readonly isHalted: boolean;
  /**
   * Whether the entity has a stored record. `expired` means that it has finished, and that its
   * `forgetAfterMs` is over.
   */
  readonly record: 'missing' | 'present' | 'expired';
  /**
   * True if the entity must start without an event: its key is in `keepAwake`, and no earlier start
   * has failed.
   */
  readonly startsByItself: boolean;
  /**
   * True if the previous choice of `nextAction` was `runDelays`, which fires the due delays. This
   * keeps it from being chosen twice in a row.
   */
  readonly hasRunDelays: boolean;
  /**
   * True if the entity is suspected of crashing the process, and runs apart from other suspects
   * (see `crash-isolation.ts`). Each event then gets its own write, so that the store shows which
   * event was running during a crash.
   */
  readonly isIsolated: boolean;
  /** Facts about the running machine. Null while it is not in memory. */
  readonly machine: MachineFacts | null;
  /** Facts about the first entry of the queue; null if the queue is empty. */
  readonly first: EntryFacts | null;
}

export interface MachineFacts {
  /** The machine has thrown, or has produced a value that cannot be stored. */
  readonly isInvalid: boolean;
  /** The machine takes no more events, because a `retry` is about to restart its invocations. */
  readonly isRestarting: boolean;
  /**
   * True if there is something to write: since the last write, the machine's state has changed, or
   * effects have run that the record still lists as pending.
   */
  readonly hasUnstoredWork: boolean;
  /**
   * True if this machine has begun to run its effects. That happens after the first successful
   * write since the machine was loaded.
   */
  readonly hasActed: boolean;
  /** The record from which the machine was restored has actions that have yet to run. */
  readonly hasRecoveredActions: boolean;
  /**
   * True if delays that were due before the first queued entry have yet to fire. That happens
   * because only a limited number of delays fire per write.
   */
  readonly hasDueDelays: boolean;
}

export interface EntryFacts {
  readonly type: Request['type'];
  /**
   * True if the store must be read before the entry can run. Either the entry is a placeholder for
   * unread inbox rows, or a stored reply to it may exist and has not been looked up.
   */
  readonly needsRead: boolean;
  /**
   * True if a write that included this entry has failed. The entry then gets a write of its own, to
   * find out whether it was the cause.
   */
  readonly needsOwnWrite: boolean;
  /**
   * True if this entry has already waited for one `flush`. A flush writes the machine's unstored
   * changes first, so that the entry can have a write of its own.
   */
  readonly hasWaited: boolean;
}

/** The results of `nextAction` that only prepare the machine. It is called again after each. */
type Preparation = 'restore' | 'start' | 'runDelays';

export type RunAction =
  | Preparation
  /** Write a final record, because the shard is moving to another node. */
  | 'leave'
  /** Drop the machine, and read the record again. */
  | 'reload'
  | 'read'
  | 'forget'
  /** Halt the entity: the machine has failed without a queued event, as when a delay fired. */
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
  // A halted entity gets here only during a `retry` command. If `isHalted` is true, the caller of
  // that command has given up. Drop the machine, because it may contain changes to the context that
  // came with the command (a repair), and those must not take effect.
  if (facts.isHalted) return 'reload';
  if (record === 'expired') return 'forget';
  if (machine === null && record === 'present') return 'restore';
  if (machine === null && facts.startsByItself) return 'start';
  if (machine?.isInvalid) return 'halt';
  if (first?.needsRead) return 'read';
  if (machine !== null && !facts.hasRunDelays) return 'runDelays';
  if (machine?.isRestarting) return 'restart';
  if (first === null || machine?.hasDueDelays) return 'storeOwnWork';
  const runsAlone = first.type === 'forget' || first.type === 'retry' || first.needsOwnWrite;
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
  // The entry has already waited for one write, but that write may have failed. Only `retry` and
  // `forget` wait for another. A `retry` waits until a write has succeeded, because the work that
  // it resumes starts only after a write. A `forget` waits while stored actions have yet to run,
  // because deleting the entity would drop them.
  return type === 'retry' ? !machine.hasActed : type === 'forget' && machine.hasRecoveredActions;
}
