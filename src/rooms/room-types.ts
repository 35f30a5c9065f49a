/** The public types of rooms. Each is a subset of its counterpart for entities. */
import type { Observable } from 'rxjs';
import type {
  AnyEventObject,
  AnyStateMachine,
  EventFromLogic,
  InputFrom,
  StateValueFrom,
} from 'xstate';
import type { AskOptions } from '../actors/association/association.ts';
import type { StateOf } from '../actors/refs/behavior-types.ts';
import type { Answer, Question } from '../actors/refs/messages.ts';
import type { StandardSchema } from '../actors/running/standard-schema.ts';
import type { StatePath } from '../xstate/state-path.ts';

/**
 * The definition of a kind of rooms. It has `ifThrows`, and those options of `defineKind` that need
 * no store. `rooms` also accepts the result of `defineKind`.
 */
export interface RoomKind<TMachine extends AnyStateMachine = AnyStateMachine> {
  /** The name of the kind, the same on all nodes. It has at most 249 bytes, and no slash. */
  readonly name: string;
  /**
   * The machine that each room runs. Without it, and on a guest, the process only calls rooms on
   * other nodes.
   *
   * Each room and each child gets its own copy of a constant `context`. Never mutate a context,
   * because that is not undone when the event is refused.
   *
   * To move to another node, a room may have at most 1,000,000 values, and 64 MB of state and input
   * together, of which 16 MB may be binary data. An array item counts as one value, and an object
   * field as two. `snapshot`, `list` and `snapshots$` allow 65,000 values, and `snapshots$` at most
   * `limits.maxMessageBytes`. When a room reaches half of either snapshot limit, the node warns
   * once with `CHARTMESH_LARGE_STATE`. It measures rooms at intervals, so the warning may come
   * late.
   *
   * If the initial state cannot be moved to another node, creating the room fails as
   * `not_storable`. So does an ask that puts a value such as a class instance into a context. A
   * node checks that by encoding the room for the first ten events of each type, so getters must
   * have no side effects. Any other fault causes the warning `CHARTMESH_CANNOT_MOVE`, and the next
   * move loses the room.
   *
   * A reference to a stopped child keeps its last snapshot during a move. If that snapshot is not
   * plain data, or would exceed the size limit, the reference becomes undefined, with the same
   * warning. If a deploy adds a field to the initial context that spawns a child, that child is
   * stopped in rooms that have moved, with the warning `CHARTMESH_NOT_STARTED`.
   *
   * A machine with `meta.defer`, `startEntity`, `runEntity`, `askEntity` or a step with a `limit`
   * is refused, since those need a store. A `sendTo(entity(...))`, or a `startEntity` within
   * `enqueueActions`, does nothing, and the node warns with `CHARTMESH_NOT_STARTED`.
   */
  readonly machine?: TMachine | undefined;
  /**
   * Computes the machine's input from the key. With this option, you need not call `create`: an
   * event for a key without a room creates the room, if the initial state accepts that event. That
   * also applies after a room was lost. If the event's transition throws, the room is removed
   * again, but the entry actions and invocations of its initial state have already started.
   */
  readonly input?: ((key: string) => InputFrom<NoInfer<TMachine>>) | undefined;
  /**
   * Validates the event of each `ask`, before `replyTo` is added to it. The machine gets the
   * schema's output.
   */
  readonly schema?: StandardSchema | undefined;
  /**
   * Deletes a room, finished or not, after this long without a call, an event, a subscriber, a
   * pending delay or a pending promise. `Infinity` keeps it. Default 3,600,000.
   */
  readonly forgetAfterMs?: number | undefined;
  /**
   * What happens if a guard or an `assign` throws on an `after` or on `viewer.left`. `'end'`
   * deletes the room, which frees its key. `'keep'` refuses the transition: none of its actions
   * run, the room stays as it was, and the node warns with `CHARTMESH_ROOM_THREW`. Default
   * `'keep'`.
   *
   * A refused `after` fires again every ten seconds until its state is left, also after a move, so
   * the room continues once a fix is deployed. After an hour of failures, the room ends. If the
   * first attempt mutates the context before it throws, that mutation is not rolled back. Each
   * retry runs on a copy of the context's plain data, so failed retries do not apply the mutation
   * again.
   *
   * With `'keep'`, each `viewer.left` is a transition of its own. If it throws, it is dropped, and
   * the caller has still left `online`. If an `always` transition throws once the caller is removed
   * from `online`, the departure is retried like an `after`.
   *
   * With either value, a room ends if it throws on another delayed event, in `onDone` or in
   * `onError`, or does not handle the error of an invocation. A child's `after` that throws still
   * goes to its parent's `onError`, if there is one.
   */
  readonly ifThrows?: 'keep' | 'end' | undefined;
  /** Has no effect on rooms. */
  readonly requireNames?: boolean | undefined;
}

/** The state of a room, as `snapshot`, `snapshots$` and `list` return it. */
export type RoomState<TMachine extends AnyStateMachine = AnyStateMachine> = Omit<
  StateOf<TMachine>,
  'matches'
> & {
  matches(state: StateValueFrom<TMachine>): boolean;
};

/** A handle without the type of its machine takes any event. @inline */
type RoomQuestion<TEvent> = unknown extends TEvent ? AnyEventObject : Question<TEvent>;

/** The handle of one room, on whichever node it runs. A call times out after 10 s by default. */
export interface RoomRef<TMachine extends AnyStateMachine = AnyStateMachine> {
  readonly kind: string;
  readonly key: string;
  /**
   * Sends an event at most once, and resolves to the machine's reply, or to undefined. If the
   * machine stores the event's `replyTo`, or the whole event, the ask waits for a later reply. It
   * fails as `forgotten` if the room moves meanwhile. If that ask times out, the node warns with
   * `CHARTMESH_UNANSWERED_ASK`, once for each event type.
   *
   * If a guard, an `assign` or a `reply` throws, the ask fails as `threw`, and the room's state is
   * unchanged. If that happens in a child to which the room has passed an event, and no `onError`
   * handles it, only the child's transition is undone, and `delivered` is `yes`. Any other action
   * runs after its transition: if it throws, the node warns with `CHARTMESH_ROOM_THREW`.
   *
   * @throws EntityError, NotSerializableError, InvalidEntityOptionError
   */
  ask<TType extends EventFromLogic<TMachine>['type']>(
    event: { readonly type: TType } & RoomQuestion<EventFromLogic<TMachine>>,
    options?: AskOptions,
  ): Promise<Answer<EventFromLogic<TMachine>, { readonly type: TType }>>;
  /**
   * The room's state, or undefined if no room has this key.
   *
   * @throws EntityError, InvalidEntityOptionError
   */
  snapshot(options?: AskOptions): Promise<RoomState<TMachine> | undefined>;
  /**
   * Emits the state once the room exists, and then the latest state after each change. It follows
   * the room through moves, and may skip states, but never repeats one or goes back. The
   * subscribers in a process share each emitted object, so do not modify it. A modification would
   * affect the other subscribers, but neither the room nor the browsers that watch it.
   *
   * It completes in a final state, after `forget`, and when this node stops. Otherwise it fails
   * with an `EntityError`. The reason is `not_found` if the room is lost, is on the other side of a
   * partition, or is deleted while the subscription follows it to another node. It is `overloaded`
   * if this process already follows `limits.maxObservers` rooms. If the room's node cannot be
   * reached for a minute, the reason comes from the last failed attempt to subscribe.
   */
  readonly snapshots$: Observable<RoomState<TMachine>>;
}

/** The options of `create`. */
export type RoomCreateOptions = AskOptions & {
  /** What happens if the key has a room. By default, the call succeeds only with the same input. */
  readonly ifExists?: 'keep' | 'replaceFinished' | undefined;
};

/** All rooms of one kind in the cluster. */
export interface Rooms<TMachine extends AnyStateMachine = AnyStateMachine> {
  /**
   * Returns the handle of the room with this key, without sending anything.
   *
   * @throws InvalidEntityOptionError
   */
  get(key: string): RoomRef<TMachine>;
  /**
   * Creates a room. If the key already has a room, the call succeeds if that room was created with
   * an equal input, and otherwise fails as `exists`. A room counts against `limits.maxActors` of
   * its node, beyond which the call fails as `overloaded`. A full node still accepts the rooms that
   * move to it.
   *
   * With `ifExists: 'keep'`, an existing room stays, whatever its input was.
   * `ifExists: 'replaceFinished'` also keeps a running room, but replaces a finished one. If
   * several such calls run concurrently, only one of them replaces the room. If the new room cannot
   * start, the finished one stays.
   *
   * @throws EntityError, InvalidArgumentError, NotSerializableError, InvalidEntityOptionError
   */
  create(
    key: string,
    ...rest: undefined extends InputFrom<TMachine>
      ? [input?: InputFrom<TMachine>, options?: RoomCreateOptions]
      : [input: InputFrom<TMachine>, options?: RoomCreateOptions]
  ): Promise<RoomRef<TMachine>>;
  /**
   * Stops and deletes a room, if it exists.
   *
   * @throws EntityError, InvalidEntityOptionError
   */
  forget(key: string, options?: AskOptions): Promise<void>;
  /**
   * Reads a page of rooms, ordered by key. Each node searches all of its rooms. The call waits for
   * rooms that are moving, and fails if a node does not answer. It fails as `too_large` if the
   * result exceeds 64 MiB.
   *
   * A room is listed without its `output`, or without fields of its context, if they cannot be sent
   * or are too large. Its node then warns with `CHARTMESH_FIELDS_OMITTED`.
   *
   * @throws EntityError, InvalidEntityOptionError
   */
  list(
    query?: {
      /**
       * A state such as `'open.bidding'`, or a list of states. A room must be in at least one of
       * them.
       */
      readonly in?: StatePath<TMachine> | readonly StatePath<TMachine>[];
      /** The last key of the previous page. */
      readonly after?: string | undefined;
      /** Default 100, at most 1,000. */
      readonly limit?: number | undefined;
    },
    options?: AskOptions,
  ): Promise<(RoomState<TMachine> & { readonly key: string })[]>;
}
