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

/** An ask of the load, with its answer. */
export interface Asked {
  readonly teller: string;
  readonly event: { readonly type: string; readonly n: number; readonly to: string };
  readonly once: string | undefined;
  /** `by` is the build that has answered. A failed ask has other fields. */
  readonly answer: { readonly n?: number; readonly by?: string };
  readonly tookMs: number;
}

export interface Kinds {
  /** Serves these kinds, and only asks the others. */
  serve(place: Place, names: readonly KindName[]): Promise<void>;
  of(name: KindName): Entities<AnyStateMachine>;
  /** Each lane asks one event after the other, and begins with this number. */
  startLoad(lanes: Readonly<Record<string, number>>): void;
  /** How many asks the slowest lane has finished here, and the asks that have failed. */
  progress(): { readonly count: number; readonly failed: readonly Asked[] };
  stopLoad(): Promise<readonly Asked[]>;
}

export declare function createKinds(build: object): Kinds;
