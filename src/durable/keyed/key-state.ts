/** The state of one key of a queue. The names of its states and fields are a stored format. */
import { fieldsOf } from '../../fields.ts';
import type { Rate } from '../machine/limit.ts';

/** The settings that a queue has for all keys, and that `configure` replaces for one. */
export interface KeySettings {
  /**
   * How many calls of one key run at once, from 1 to 100. Above 1, items start in order, but may
   * end in any order. Fewer run at once if together they exceed 1 MiB. If several of them fail
   * together, only one counts its attempt, so the others may get more than `retries`. Default: 1.
   */
  readonly perKey?: number | undefined;
  /**
   * At most `count` calls of one key start within any window of `perMs`. Only a call that a crash
   * has interrupted may be repeated beyond that. Default: no limit.
   */
  readonly keyRate?: Rate | undefined;
}

export type KeyState =
  'idle' | 'running' | 'throttled' | 'waiting' | 'blocked' | 'paused' | 'expired';

/** The part of a key's context that applications may read. */
export interface KeyFacts {
  /** What `configure` has set. */
  readonly settings: KeySettings;
  /** The item that has failed, with its id, the number of its attempts, and its last error. */
  readonly failure: {
    readonly item: string;
    readonly attempts: number;
    readonly error: string;
  } | null;
  /** The end of the latest backoff, in ms since 1970. */
  readonly retryAt: number;
}

export interface KeyContext extends KeyFacts {
  readonly key: string;
  /** The open turns by id: how many calls each may make, and whether it is a retry. */
  readonly turns: Readonly<Record<string, readonly [calls: number, isRetry: boolean]>>;
  readonly lastTurn: number;
  /** How many calls a turn is expected to make, judging by the last one. */
  readonly pace: number;
  /** True if `keyRate` has kept a turn from starting. */
  readonly isThrottled: boolean;
  /** For this many items, each turn makes one call with at most `size` items. */
  readonly careful: { readonly items: number; readonly size: number } | null;
  /** The calls within the window of `keyRate`, oldest first. */
  readonly calls: readonly (readonly [at: number, count: number])[];
  /** When the key, if it is still held, next looks for expired items. */
  readonly expiresAt: number | null;
}

const OPEN: readonly unknown[] = ['idle', 'running', 'throttled'] satisfies KeyState[];
const HELD: readonly unknown[] = ['throttled', 'waiting', 'blocked', 'paused'] satisfies KeyState[];

/** Whether a turn that is open may make another call. */
export const mayCall = (snapshot: unknown): boolean => OPEN.includes(fieldsOf(snapshot).value);

/** Whether only a timer or an operator continues a key in this state, and no new item does. */
export const isHeld = (state: string | null): boolean => HELD.includes(state);
