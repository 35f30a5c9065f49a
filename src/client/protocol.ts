/** The protocol between a client and a handler of `chartmesh/web`: JSON over three POST routes. */
import type { StateValue } from 'xstate';
import type { Patch } from '../codec/patch.ts';

/**
 * Why the handler refused or failed a request. Later releases may add reasons.
 *
 * - `bad_request` (400): the request does not follow the protocol, or its body has a field
 *   `__proto__` or a number such as `1e999`. A wrong method has the status 405, and a wrong content
 *   type 415.
 * - `unauthenticated` (401): there is no caller, the login has ended, or the response redirects to
 *   another page.
 * - `forbidden` (403): `send` or `create` does not allow it.
 * - `cross_origin` (403): the page has an origin that is not listed.
 * - `missing` (404): there is no entity, or no right to read it.
 * - `timeout` (408): no outcome came in time, or the body came too slowly.
 * - `refused` (409): the machine has no transition for the event in its state, defers it, or has
 *   finished.
 * - `exists` (409): the entity was created with another input.
 * - `once_conflict` (409): another event has run with this `once`.
 * - `other_caller` (409): another user has logged in since the client queued the request.
 * - `too_large` (413): the request has too many bytes or entities, or is nested too deeply.
 * - `invalid` (422): the rules of `expose` do not list the event, or a schema refuses it. See
 *   `issues`.
 * - `too_many_streams` (429): this caller, or all callers, have too many streams.
 * - `too_many_requests` (429): this caller exceeds its rate, or 1,000 events are waiting.
 * - `failed` (500): `caller`, a rule or the machine has thrown. The log has the error under `id`.
 * - `unavailable` (503): the cluster or the store does not answer, or the handler is closed.
 *
 * See `docs/reference/client.md` for halted and oversized entities.
 */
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
  /** If `caller` has timed out for `/watch`: how long its backlog will take, if that is known. */
  readonly retryAfterMs?: number;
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
  /**
   * An id of this state. The client lists it in the field `has` of a later request, to get a patch
   * instead of a full state. It is returned only if the request had the field `has`.
   */
  readonly tag?: string | undefined;
  /** The tag of the state that `patch` changes. `state` then has only `revision` and `progress`. */
  readonly since?: string;
  readonly patch?: Patch;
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
      /**
       * The handler ignores the entities of the request beyond this number. Only a request with
       * `partial: true` gets this field. Any other is refused if it has too many entities.
       */
      readonly limit?: number;
    }
  | { readonly type: 'state'; readonly kind: string; readonly key: string; readonly state: State }
  /**
   * Replaces `revision` and `progress` in the last state that this response has delivered for the
   * entity.
   */
  | {
      readonly type: 'progress';
      readonly kind: string;
      readonly key: string;
      readonly state: Pick<Visible, 'revision' | 'progress'>;
    }
  /**
   * Changes `progress` in the last state of the entity with the index `at` in the request. It has
   * `revision` if that has changed. Only a request with `patches: true` gets this frame.
   */
  | {
      readonly type: 'patch';
      readonly at: number;
      readonly revision?: number;
      readonly patch: Patch;
    }
  /**
   * Patches the last state of the entity with the index `at` in the request. Only a request with
   * `changes: true` gets this frame.
   */
  | {
      readonly type: 'change';
      readonly at: number;
      readonly revision: number;
      readonly patch: Patch;
      readonly progress?: Progress;
    }
  | { readonly type: 'ping' | 'bye' };
