/**
 * The interface through which an entity's queue and runner handle administrative commands, such as
 * `retry` and `forget`. The folder `commands/` contains one implementation for each type of
 * command.
 */

import type { Execution } from '../../executor/execution.ts';
import type { Refusal } from '../../executor/refusal.ts';
import type { EntityRecord } from '../../record/entity-record.ts';
import type { Envelope } from '../../record/envelope.ts';
import type { OutputChoice } from '../../record/kept-outputs.ts';
import type { StoredNote } from '../../record/notes.ts';
import type { Outcome } from './outcome.ts';
import type { Repair } from './repair-request.ts';

/** How the machine is restored while a command resumes its entity. */
export interface LaunchOptions {
  readonly repair?: Repair;
  /** Changes the migrated record before it is restored. */
  readonly edit?: (record: EntityRecord) => EntityRecord;
  /** The `atMostOnce` calls whose repetition an operator has confirmed. */
  readonly confirmed?: readonly unknown[];
  /**
   * Whether the operator has chosen to use or to discard the step outputs that were kept at the
   * halt.
   */
  readonly outputs?: OutputChoice;
}

/** What a command may do with the machine. */
export interface CommandMachine {
  /** Null if the entity is missing, or has failed to start. */
  readonly execution: Execution | null;
  /** Set if the machine threw while it started without an event. */
  readonly startFailure: { readonly cause: unknown } | null;
  /** Set if the result of the command's last run could not be stored. */
  readonly refusal: Refusal | null;
  /** Lets a machine that has failed to start try again. */
  relaunch(): void;
  /** Stops the machine, and so drops everything that has happened since the last write. */
  discard(): void;
  /** Replaces the machine by one that is restored from an edited copy of the stored record. */
  restoreEdited(edit: (record: EntityRecord) => EntityRecord): Execution;
}

/**
 * A command returns this to have the changed machine stored. After that write, the command's caller
 * gets the reply `true`.
 */
export interface CommandWrite {
  readonly type: 'store';
  readonly notes: readonly StoredNote[];
  /** Set if the entity stays halted after this write, so that its effects must not run. */
  readonly halt: ({ readonly halted: string } & Pick<Envelope, 'haltedCalls'>) | undefined;
}

/** With `again`, the command stays queued for another call. `delete` deletes the entity. */
export type CommandResult = Outcome | CommandWrite | 'again' | 'delete';

export interface Command {
  /**
   * True once the command has begun to resume the entity. If the entity fails again meanwhile, the
   * error goes to the command's caller.
   */
  readonly isActive: boolean;
  /**
   * If true, the command runs on a resumed entity before its inbox, its delays and the attempts of
   * its steps, because any of those could halt the entity again.
   */
  readonly isUrgent: boolean;
  /**
   * The machine's earlier changes are written before the command runs. This field says what the
   * command still waits for if that write fails:
   * - `write`: a successful write, because the work that the command resumes starts only after one.
   * - `actions`: the pending actions in the record, which the command would otherwise drop.
   */
  readonly awaits: 'write' | 'actions';
  /**
   * The ids under which the store may have a receipt from an earlier run of this command. They are
   * looked up before the command runs.
   */
  readonly receiptIds: readonly string[];
  readonly launchOptions?: LaunchOptions;
  /**
   * Whether the command may abandon the halted run instead of continuing it. Creations that wait in
   * the inbox are then kept, so that they can start a new run.
   */
  readonly mayGiveUp?: boolean;
  /**
   * True if the command may already have had an effect. If the entity moves, its next node must
   * then treat the command as a retry.
   */
  readonly mayHaveRun?: boolean;

  /**
   * Called when the command is first in the queue of a halted entity, unless `isActive` is true.
   */
  whenHalted(): Outcome | 'resume' | 'delete';
  /** Called before a write that precedes `run`. */
  prepare?(execution: Execution): void;
  /** Called when the command is first in the queue of a running entity. */
  run(machine: CommandMachine): CommandResult;
  /**
   * Returns the notes that record this command in the entity's history. The next write stores them.
   */
  notes(): readonly StoredNote[];

  /** Called after a write has stored the result of `notes()`. */
  noted?(): void;
  /** Called if the entity halts while the command is queued. */
  halted?(): void;
  /** Called if a read finds that the stored record differs from the one in memory. */
  outdated?(): void;
}
