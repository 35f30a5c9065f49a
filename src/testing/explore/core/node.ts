/** What a run needs of the node on which its entities live. */
import type { EntitiesOf } from '../../../durable/entity-types.ts';
import type { AnyKind } from '../../../durable/kind.ts';
import type { SentRow } from '../../../durable/store/entity-store.ts';
import type { Calls } from './calls.ts';
import type { Write } from './changes.ts';
import type { Hold } from './restart-order.ts';
import type { StoredEntities } from './stored-entities.ts';
import type { TraceEntry } from './trace.ts';

/** The run, as its node sees it. */
export interface NodeHost {
  readonly stored: StoredEntities;
  readonly calls: Calls;
  readonly trace: TraceEntry[];
  /** The virtual time at which the run ends. */
  readonly endMs: number;
  /** Intercepts each write of an entity. `commit` stores it, with the messages in `sent`. */
  write(write: Write, commit: (sent: readonly SentRow[]) => Promise<boolean>): Promise<boolean>;
  crashed(): void;
  /** Decides the order of a restart, given the entities (`kind/key`) whose work is due. */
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
  /** All that decides what the entities do next. Times are relative, and rounded. */
  readonly fingerprint: unknown;
  /** The time, as far as the rest of the run can depend on it. */
  readonly timeprint: unknown;
  /** Whether `fingerprint` lacks the messages that wait for a halted entity. */
  readonly hidesInbox: boolean;
  of(kind: string): EntitiesOf<AnyKind>;
  start(): Promise<void>;
  /** Lets the node work until the value has settled, and settles in the same way. */
  settle(value: unknown): Promise<unknown>;
  /**
   * Ends the process, and returns the result for the write that it was waiting for. With `isLong`,
   * the next process starts only after the next deadline.
   */
  crash(isLong: boolean): Promise<boolean>;
  stop(): void;
  /** Lets the node work, and restarts it after a crash. False if it never becomes idle. */
  runUntilIdle(): Promise<boolean>;
  /**
   * Lets time pass until the next write, or until `isOver` holds. Timers that the store does not
   * know of fire within `awakeMs`. Returns false if nothing is to come.
   */
  waitForWrite(awakeMs: number, isOver: () => boolean): Promise<boolean>;
  /**
   * Lets time pass until just before a deadline. It ends early if a queued step gets its permit,
   * whose call would otherwise time out unanswered. `hasOpenCalls` is true while an attempt runs.
   */
  approach(deadlineInMs: number, hasOpenCalls: boolean): Promise<void>;
  /** Inserts delayed messages into the inbox of one entity, which then reads them. */
  deliver(rows: readonly SentRow[]): Promise<void>;
}
