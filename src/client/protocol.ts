/** What a client and a handler of `chartmesh/web` send each other, as JSON in three POSTs. */
import type { StateValue } from 'xstate';

/** Why the handler refused or failed a request. Later releases may add reasons. */
export type Reason =
  | 'bad_request'
  | 'unauthenticated'
  | 'forbidden'
  | 'cross_origin'
  | 'missing'
  | 'exists'
  | 'refused'
  | 'once_conflict'
  | 'other_caller'
  | 'too_large'
  | 'invalid'
  | 'too_many_streams'
  | 'too_many_requests'
  | 'failed'
  | 'unavailable'
  | 'timeout';

export interface Issue {
  readonly message: string;
  readonly path: readonly PropertyKey[];
}

/** The field `error` of each response that is no success. */
export interface Failure {
  readonly reason: Reason;
  readonly delivered: 'no' | 'maybe' | 'yes';
  readonly issues?: readonly Issue[];
  /** The log of the server has the error under this id. */
  readonly id?: string;
}

/** An entity as one caller sees it. */
export interface Visible {
  readonly status: 'active' | 'done';
  /** Identifies the entity's generation. Revisions of two generations have no order. */
  readonly life: string;
  readonly revision: number;
  readonly value: StateValue;
  readonly context: unknown;
  readonly tags: readonly string[];
  readonly can: readonly string[];
  readonly delays: Readonly<Record<string, number>>;
  /** Missing while the caller sees no report. */
  readonly progress?: Progress | undefined;
}

/** By the name of each step. */
export type Progress = Readonly<Record<string, unknown>>;

/** `missing`: there is no entity, or no right to read it. Only a client is `loading`. */
export interface Absent {
  readonly status: 'loading' | 'missing' | 'unavailable';
  readonly life?: undefined;
}

export type State = Visible | Absent;

/** An entity's initial state as plain JSON, returned by the handler's `read`. */
export interface FirstState {
  readonly kind: string;
  readonly key: string;
  readonly caller?: string;
  readonly state: object;
}

/** The response of `/ask` and `/create`. */
export interface Outcome {
  readonly caller: string;
  readonly answer?: unknown;
  readonly state: State;
}

/**
 * A `data:` line in the response of `/watch`. The first state of each entity is read after the
 * request has come, so no process sends an older state than the client has got before.
 */
export type Frame =
  | {
      readonly type: 'hello';
      readonly caller: string;
      readonly now: number;
      readonly pingMs: number;
    }
  | { readonly type: 'state'; readonly kind: string; readonly key: string; readonly state: State }
  /** Replaces these fields in the last state of the response. Earlier clients skip the frame. */
  | {
      readonly type: 'progress';
      readonly kind: string;
      readonly key: string;
      readonly state: Pick<Visible, 'revision' | 'progress'>;
    }
  | { readonly type: 'ping' | 'bye' };
