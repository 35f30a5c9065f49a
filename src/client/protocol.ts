/** The protocol between a client and a handler of `chartmesh/web`: JSON over three POST routes. */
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

/** The field `error` of each response that is not a success. */
export interface Failure {
  readonly reason: Reason;
  readonly delivered: 'no' | 'maybe' | 'yes';
  readonly issues?: readonly Issue[];
  /** The id under which the server has logged the error. */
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
  /** Absent while there is no progress report that the caller may see. */
  readonly progress?: Progress | undefined;
}

/** The latest progress report of each step, by step name. */
export type Progress = Readonly<Record<string, unknown>>;

/** `missing`: the entity does not exist, or may not be read. Only the client sets `loading`. */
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
 * A `data:` line in the response of `/watch`. Each entity's initial state is read after the request
 * has arrived, so no process sends a state older than one the client already has.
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
