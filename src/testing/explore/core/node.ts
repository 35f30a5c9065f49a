/**
 * The interface between a run of `explore` and the node that hosts its entities. Both the full
 * simulation and the quick search implement it.
 */
import type { EntitiesOf } from '../../../durable/entity-types.ts';
import type { AnyKind } from '../../../durable/kind.ts';
import type { SentRow } from '../../../durable/store/entity-store.ts';
import type { Calls } from './calls.ts';
import type { Write } from './changes.ts';
import type { Hold } from './restart-order.ts';
import type { StoredEntities } from './stored-entities.ts';
import type { TraceEntry } from './trace.ts';

/** The parts of a run that its node uses. */
export interface NodeHost {
  readonly stored: StoredEntities;
  readonly calls: Calls;
  readonly trace: TraceEntry[];
  /** The virtual time at which the run ends. */
  readonly endMs: number;
  /** Intercepts each write of an entity. `commit` stores it, with the messages in `sent`. */
  write(write: Write, commit: (sent: readonly SentRow[]) => Promise<boolean>): Promise<boolean>;
  crashed(): void;
  /**
   * Decides in which order the entities resume after a restart, given those (`kind/key`) whose work
   * is due.
   */
  restarting(due: readonly string[]): Hold | null;
  /** Reports a refused `send`. */
  dropped(entity: string, event: unknown, error: unknown): void;
}

export interface RunNode {
  readonly nowMs: number;
  /** The time until the next stored deadline; Infinity if the run ends before it. */
  readonly idleMs: number;
  /** The time until the run ends; Infinity without `forMs`. */
  readonly leftMs: number;
  /**
   * Everything that determines what the entities do next, for comparing states. Times are relative,
   * and rounded.
   */
  readonly fingerprint: unknown;
  /**
   * The part of the fingerprint that represents the current time. It contains only what the rest of
   * the run can depend on.
   */
  readonly timeprint: unknown;
  /** Whether `fingerprint` lacks the messages that wait for a halted entity. */
  readonly hidesInbox: boolean;
  of(kind: string): EntitiesOf<AnyKind>;
  start(): Promise<void>;
  /**
   * Lets the node work until the promise `value` has settled, and then resolves or rejects like it.
   */
  settle(value: unknown): Promise<unknown>;
  /**
   * Simulates a crash of the process, and returns what the interrupted write should return. With
   * `isLong`, the next process starts only after the next deadline.
   */
  crash(isLong: boolean): Promise<boolean>;
  stop(): void;
  /** Lets the node work, and restarts it after a crash. False if it never becomes idle. */
  runUntilIdle(): Promise<boolean>;
  /**
   * Lets time pass until the next write, or until `isOver` returns true. `awakeMs` is the time
   * within which any timers that are only in memory will fire. Returns false if nothing more will
   * happen.
   */
  waitForWrite(awakeMs: number, isOver: () => boolean): Promise<boolean>;
  /**
   * Lets time pass until just before a deadline. It returns early if a queued step gets its permit,
   * because that step's call would otherwise time out unanswered. `hasOpenCalls` is true while an
   * attempt runs.
   */
  approach(deadlineInMs: number, hasOpenCalls: boolean): Promise<void>;
  /** Inserts delayed messages into the inbox of one entity, which then reads them. */
  deliver(rows: readonly SentRow[]): Promise<void>;
}
