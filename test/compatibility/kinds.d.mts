import type { AnyStateMachine } from 'xstate';
import type { Entities } from '../../src/durable/index.ts';

export type KindName = 'tellers' | 'ledgers' | 'orders';

export interface Place {
  /** The options of `pg`, or the path of a SQLite file. */
  readonly store: object | string;
  /** A file with one line of JSON for each `Effect`. */
  readonly effects: string;
}

/** An action or invocation that has run. */
export interface Effect {
  readonly build: string;
  readonly what: string;
  readonly key: string;
}

/** An ask that the load generator has sent, with its answer. */
export interface Asked {
  readonly teller: string;
  readonly event: { readonly type: string; readonly n: number; readonly to: string };
  readonly once: string | undefined;
  /** `by` is the build that has answered. A failed ask has other fields. */
  readonly answer: { readonly n?: number; readonly by?: string };
  readonly tookMs: number;
}

export interface Kinds {
  /** Serves the named kinds on this node. For the other kinds, the node is only a caller. */
  serve(place: Place, names: readonly KindName[]): Promise<void>;
  of(name: KindName): Entities<AnyStateMachine>;
  /**
   * Starts a lane (a loop that sends one ask after another) for each entry. The entry's value is
   * the number of the lane's first event.
   */
  startLoad(lanes: Readonly<Record<string, number>>): void;
  /** How many asks the slowest lane has finished here, and the asks that have failed. */
  progress(): { readonly count: number; readonly failed: readonly Asked[] };
  stopLoad(): Promise<readonly Asked[]>;
}

export declare function createKinds(build: object): Kinds;
