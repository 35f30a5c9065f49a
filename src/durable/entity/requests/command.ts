/** What the queue and the runner know of a command. `commands/` has a class for each type. */

import type { Execution, Refusal } from '../../executor/execution.ts';
import type { EntityRecord } from '../../record/entity-record.ts';
import type { Envelope } from '../../record/envelope.ts';
import type { OutputChoice, StepCall } from '../../record/kept-outputs.ts';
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
   * Set if the command calls a step again when the machine fails on its kept output. The runner
   * adds each such call.
   */
  readonly rejected?: StepCall[];
  /** The operator's decision about all kept outputs. */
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

/** Asks for a write of the changed machine, after which the caller gets `true`. */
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
   * Whether it runs on a resumed entity before the inbox, the delays and the attempts of steps, any
   * of which may halt that entity again.
   */
  readonly isUrgent: boolean;
  /**
   * What it still waits for if the write of the machine's earlier changes has failed:
   * - `write`: a successful write, since the work that it resumes starts only after one.
   * - `actions`: the record's pending actions, which it would otherwise drop.
   */
  readonly awaits: 'write' | 'actions';
  /** The ids under which the store may have its receipt. They are read before it runs. */
  readonly receiptIds: readonly string[];
  readonly launchOptions?: LaunchOptions;
  /** Whether it may give the halted run up, so that a waiting creation must start a new one. */
  readonly mayGiveUp?: boolean;
  /** Whether the entity's next owner must treat the command as a repeated one. */
  readonly mayHaveRun?: boolean;

  /** Called when it is the first request of a halted entity, unless it is active. */
  whenHalted(): Outcome | 'resume' | 'delete';
  /** Called before a write that precedes `run`. */
  prepare?(execution: Execution): void;
  /** Called when it is the first request of a running entity. */
  run(machine: CommandMachine): CommandResult;
  /** Its notes for the history that the next write must store. */
  notes(): readonly StoredNote[];

  /** A write has stored its notes. */
  noted?(): void;
  /** The entity has halted while the command was queued. */
  halted?(): void;
  /** The stored record has turned out to differ from the one in memory. */
  outdated?(): void;
}
