/** The internal interface through which `chartmesh/web` uses a kind of rooms or of entities. */
import type { AnyActorLogic, EventObject } from 'xstate';
import type { Actors } from '../../actors/actors.ts';
import { check, type StandardSchema } from '../../actors/running/standard-schema.ts';
import { fieldsOf } from '../../fields.ts';
import type { Clock, Random } from '../../ports.ts';
import type { Expectation } from './expectation.ts';

/**
 * A state of a room or an entity. Two states with different values of `life` come from different
 * ones: the key was deleted and created again. With the same `life`, the state with the higher
 * `revision` is newer.
 */
export interface LiveState<TStep = never> {
  readonly state: {
    readonly status: string;
    readonly value?: unknown;
    readonly context?: unknown;
    readonly output?: unknown;
    readonly halted?: string;
    readonly steps?: readonly TStep[];
  };
  /**
   * The generation id: a random value that distinguishes this entity from earlier, deleted entities
   * with the same key.
   */
  readonly life: string;
  /**
   * A counter that increases with each change of a room or a record. Marking an entity as halted
   * need not save a record, so two states with the same revision may differ in `state.halted`.
   */
  readonly revision: number;
  /** The version of the machine that `state` conforms to. */
  readonly version: number | string;
  readonly delays: readonly { readonly name: string; readonly due: number }[];
}

export interface LiveSink<TStep = never, TReport = never> {
  /**
   * Called with each new state. `reports` are progress reports of running steps. They are newer
   * than the reports in `seen`, and may never be stored.
   */
  next(seen: LiveState<TStep> | null, reports: readonly TReport[]): void;
  /** The names of the steps whose live reports the sink needs. It may get others, too. */
  readonly reportsOf?: readonly string[];
  /** Called when only the reports have changed. */
  reported?(seen: LiveState<TStep> | null, reports: readonly TReport[]): void;
  /**
   * Whether the sink's caller may read this state. Only a sink whose caller may read it keeps a
   * room from being deleted as idle.
   */
  mayRead?(seen: LiveState<TStep>): boolean;
  error(error: unknown): void;
}

export interface LiveAsk {
  readonly once?: string | undefined;
  readonly timeoutMs?: number | undefined;
  /**
   * Who sent the event. It is recorded in the history, and the machine gets it as `event.by`, which
   * is set after the kind's schema has validated the event.
   */
  readonly by?: string | undefined;
  /**
   * A precondition on the entity's state. If it does not hold, the request fails with the reason
   * `unexpected`. The check is skipped for a duplicate: if a reply is already stored for the
   * idempotency key (`once`), the request gets that reply.
   */
  readonly expect?: Expectation | undefined;
}

export interface LiveAnswer<TStep = never> {
  readonly answer: unknown;
  /** The state after the event, or a later one. */
  readonly seen: LiveState<TStep> | null;
}

/**
 * A kind of rooms or of entities, as the web handler uses it. Only entities show steps and their
 * progress reports. The promises reject with `EntityError`.
 */
export interface Live<TStep = never, TReport = never> {
  readonly name: string;
  /** The words for error messages, such as "a room" and "rooms()". */
  readonly terms: { readonly one: string; readonly factory: string };
  /** Undefined if this program knows only the kind's name. */
  readonly machine: AnyActorLogic | undefined;
  /** The machine that has replaced `machine` in a hot reload. */
  readonly servedMachine?: AnyActorLogic | undefined;
  readonly version: LiveState['version'] | undefined;
  /** True if the first event for a key creates it, without a call of `create`. */
  readonly beginsWithEvent: boolean;
  readonly hasProgress: boolean;
  readonly actors: Pick<Actors, 'openLife' | 'beforeLeaving'>;
  readonly clock: Clock;
  readonly random: Random;
  /** The event that the machine's guards would get if a caller sent only `{ type }`. */
  withDefaults(type: string): EventObject;
  /** Resolves to null if the key does not exist. */
  read(key: string): Promise<LiveState<TStep> | null>;
  /**
   * The last watched state of a room that runs on this node, which saves a read before an event. It
   * may be outdated. Rooms on other nodes are always read first: if their node hangs, the read
   * fails, and it is then certain that no event was delivered.
   */
  localState?(key: string): LiveState<TStep> | undefined;
  /** Passes the current state to `sink`, and then newer ones, until the result is called. */
  watch(key: string, sink: LiveSink<TStep, TReport>): () => void;
  ask(key: string, event: EventObject, options: LiveAsk): Promise<LiveAnswer<TStep>>;
  create(
    key: string,
    input: unknown,
    options: Omit<LiveAsk, 'expect'>,
  ): Promise<LiveState<TStep> | null>;
}

export function eventWithDefaults(type: string, schema?: StandardSchema | null): EventObject {
  const checked = schema && check(schema, { type });
  return { type, ...fieldsOf(checked?.ok && checked.value) };
}

/** Whether the node is stopping, or is not running at all. */
export function isStopping({ openLife }: Live['actors']): boolean {
  return !openLife || openLife.node.drain.hasBegun || openLife.isLeaving();
}
