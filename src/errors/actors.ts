/** Errors about actors, their behaviors, messages and names. */
import {
  type Advice,
  type Cause,
  ClusterError,
  ConnectError,
  preview,
  ReasonError,
  reasonIn,
} from '../errors.ts';

/** `register()` was called with a name that another behavior has. */
export class BehaviorAlreadyRegisteredError extends ClusterError {
  readonly code = 'BEHAVIOR_ALREADY_REGISTERED';
  readonly hint = 'Unregister the name first, or choose another.';
  readonly behavior: string;

  constructor(behavior: string) {
    super(`A behavior named ${preview(behavior)} is registered already`);
    this.behavior = behavior;
  }
}

/** `register()` was called with an invalid behavior or option. */
export class InvalidBehaviorError extends ClusterError {
  readonly code = 'INVALID_BEHAVIOR';
  readonly hint = 'In the call to register(), correct the value that the message names.';
  readonly behavior: string;
  /** The invalid field and the rule that it breaks. */
  readonly reason: string;

  constructor(behavior: string, reason: string) {
    super(`The behavior ${preview(behavior)} cannot be registered: ${reason}`);
    this.behavior = behavior;
    this.reason = reason;
  }
}

/** A call had an invalid argument, and did nothing. */
export class InvalidArgumentError extends ClusterError {
  readonly code = 'INVALID_ARGUMENT';
  readonly hint = 'Correct the argument that the message names.';
  /** The invalid argument, its value and the rule that it breaks. */
  readonly reason: string;
  /** The name of the argument or the option. Empty when the options as a whole are wrong. */
  readonly path: string;
  readonly delivered = 'no';

  constructor(reason: string, path = '') {
    super(`Invalid argument: ${reason}`);
    this.reason = reason;
    this.path = path;
  }
}

/** Whether a message reached its target. `maybe` means that no reply came, so it is unknown. */
export type Delivered = 'no' | 'maybe' | 'yes';

const SENDABLE_HINT =
  'Send JSON data, undefined, Date, Temporal values, Uint8Array, Map, Set, BigInt, Error, or references to actors.';

/**
 * A message contains a value that cannot be serialized. Nothing was sent.
 *
 * A message may hold JSON data, `undefined`, Date, Temporal values, Uint8Array, Buffer, Map, Set,
 * BigInt, NaN, infinities, references, and errors with their name, message, code, up to eight
 * causes, and up to 32 errors that are nested in an `AggregateError` or a `SuppressedError`.
 * Cycles, functions, symbols and other classes are refused. A subclass arrives as its base class,
 * though an error keeps its `name`. -0 arrives as 0, and an object that occurs twice arrives as two
 * objects.
 *
 * A message has at most `limits.maxMessageBytes` including its header, so a file of 1 MiB does not
 * fit the default. Because decoding them is costly, it also has at most 22,000 errors and
 * references, a depth of 64, and 65,000 objects and arrays plus one for each 8 bytes.
 *
 * Topics, the input of a spawn, snapshots of actors, events of rooms, and `post` allow only 65,000
 * values. Field names count, so that is about 1,500 rows of 20 fields. Send longer lists in pages.
 */
export class NotSerializableError extends ClusterError {
  readonly code = 'NOT_SERIALIZABLE';
  readonly hint: string;
  /** The path of the value in the message, such as `list[3].name`. Empty for the message itself. */
  readonly path: string;
  readonly reason: string;
  readonly delivered = 'no';
  /** Set if only the size of the message is at fault. @internal */
  declare readonly isTooLarge?: true;

  constructor(path: string, reason: string, hint = SENDABLE_HINT) {
    super(`The message cannot be sent: ${path === '' ? 'it' : path} ${reason}`);
    this.path = path;
    this.reason = reason;
    this.hint = hint;
  }
}

/**
 * `queue`: the send queue to the node is full. `asks`: too many asks to the node are pending.
 * `mailbox`: the actor has not kept up with the messages that were sent to it.
 */
export type OverloadedReason = 'queue' | 'asks' | 'mailbox';

const OVERLOADED_ADVICE: Advice<OverloadedReason> = {
  hints: {
    queue: 'Send fewer messages, or wait until `busy$` reports that the node has caught up.',
    asks: 'Use shorter timeouts, make fewer concurrent asks, or raise `limits.maxPendingAsks`.',
    mailbox: 'Send again later, find out why the actor is slow or stuck, or use `ask`.',
  },
  retryable: ['queue', 'asks', 'mailbox'],
};

/** Too many messages or asks are queued for a node. Nothing was sent. */
export class OverloadedError extends ReasonError<OverloadedReason> {
  readonly code = 'OVERLOADED';
  readonly nodeId: string;
  readonly delivered = 'no';

  constructor(nodeId: string, reason: OverloadedReason = 'queue') {
    const what = reason === 'asks' ? 'asks' : 'messages';
    const where = reason === 'mailbox' ? 'an actor on ' : '';
    super(`Too many ${what} wait for ${where}${nodeId}`, reason, OVERLOADED_ADVICE);
    this.nodeId = nodeId;
  }
}

/**
 * Hints for failed asks. After a retryable reason, the caller can retry with the same actor, or
 * with an equivalent one if that actor is gone.
 */
const ASK_ADVICE = {
  hints: {
    timeout:
      'No answer came in time: raise `timeoutMs`, or check why the actor does not answer. Repeat only an idempotent message.',
    node_down:
      'The node of the actor is gone: find or spawn another one, and ask again. Unless `delivered` is `no`, the message may have run, so repeat only an idempotent one.',
    no_actor: 'There is no such actor any more: find or spawn another one.',
    stopped:
      'The actor ended before it answered: find or spawn another one. If its node was stopping, raise `leaveTimeoutMs` there. Unless `delivered` is `no`, repeat only an idempotent message.',
    stopping: 'The node of the actor is stopping, and accepts no more asks: ask another actor.',
    failed: 'The actor threw the error in `error.cause`.',
    busy: "The actor's mailbox is full, the actor is restarting or overloaded, or its unsent replies exceed `limits.maxDataQueueBytes`: send fewer asks, or retry later.",
    cancelled: "The caller's signal was aborted.",
    not_serializable:
      'The answer cannot be sent: it must be plain data, and fit in `limits.maxMessageBytes`. If it is too large, request it in parts, or raise that limit on all nodes.',
    overloaded:
      'The send queue to this node was full, so the answer was dropped: request less data at once, or raise `limits.maxDataQueueBytes` on the node that answers.',
    not_an_event: 'This actor accepts only events, which are objects with a `type`.',
    invalid:
      'The message does not match the schema of the behavior. `error.cause` has the details.',
    not_allowed: 'A guest of the cluster may not do this on that node.',
    no_transition:
      'The machine has no transition for this event in its current state: check the state and the event type.',
  },
  retryable: ['timeout', 'node_down', 'no_actor', 'stopped', 'stopping', 'busy', 'no_transition'],
} as const;

export type AskReason = keyof typeof ASK_ADVICE.hints;

export const isAskReason = reasonIn(ASK_ADVICE);

/**
 * An ask failed. `delivered` says whether the actor may have seen the message.
 *
 * The value of `delivered` depends on the reason:
 *
 * - `maybe` for `timeout`, or `no` if the actor's node has reported that the ask never started.
 * - `maybe` for `node_down` and `cancelled`, or `no` if the ask had not been sent yet.
 * - `yes` for `stopped`, or `no` if the ask still waited in the mailbox. It may be `maybe` if the
 *   stop of a node has cut the ask off.
 * - `yes` for `failed`, `not_serializable` and `overloaded`.
 * - `no` for all other reasons.
 *
 * If `delivered` is `no`, it is safe to ask again. If it is `maybe`, retry only idempotent
 * messages. After `no_actor`, `stopped` and `stopping` the actor is gone or about to end, so look
 * up or spawn an actor again before each retry. `node_down` means that its node is unreachable: the
 * actor may still run.
 */
export class AskError extends ReasonError<AskReason> {
  readonly code = 'ASK_FAILED';
  readonly delivered: Delivered;
  /** The id of the actor that was asked. */
  readonly target: string;

  constructor(target: string, reason: AskReason, delivered: Delivered, options?: Cause) {
    const message = `No answer from ${target} (${reason}): ${ASK_ADVICE.hints[reason]}`;
    super(message, reason, ASK_ADVICE, options);
    this.target = target;
    this.delivered = delivered;
    if (!isDialFailure(this)) return;
    const hint = `${this.cause.message.replace(/\.$/, '')}. ${DIAL_REMEDY}`;
    Object.assign(this, { hint, message: `No answer from ${target} (${reason}): ${hint}` });
  }
}

export const WAIT_FOR_WORK =
  'To let work finish during a stop, pass its promise to `Cluster.waitUntil`, and set `leaveTimeoutMs` to its duration.';

/** The hint for `node_down` if the asking node is the one that leaves. */
export const OWN_STOP = `The calling node is stopping, and makes no more calls. ${WAIT_FOR_WORK} Unless \`delivered\` is \`no\`, the call may have run.`;

const DIAL_REMEDY =
  'A guest connects to each node that it calls, at the address in its id, so check that this host can reach that address, or set `advertiseHost` and `advertisePort` on that node.';

/** Whether an ask has failed because this guest could not connect to a node that may be running. */
export function isDialFailure(error: AskError): error is AskError & { cause: ConnectError } {
  const isLost = error.reason === 'node_down' || error.reason === 'timeout';
  return isLost && error.cause instanceof ConnectError;
}

const SPAWN_ADVICE = {
  hints: {
    unknown_behavior:
      'Register the behavior on that node, under exactly this name, before it is spawned.',
    full: 'That node runs as many actors as `limits.maxActors` allows: choose another one.',
    busy: 'That node has too many requests at once: try again later, or choose another one.',
    failed: 'The actor ended during its start: check its input and its initialization.',
    not_allowed: 'A guest of the cluster may not start actors on that node.',
    timeout: 'That node did not answer in time; if the actor starts late, it is stopped.',
    node_down: 'That node is not connected, or was lost: choose another one.',
    cancelled: 'The signal was aborted; if the actor starts, it is stopped.',
  },
  retryable: ['full', 'busy', 'timeout', 'node_down'],
} as const;

export type SpawnReason = keyof typeof SPAWN_ADVICE.hints;

export const isSpawnReason = reasonIn(SPAWN_ADVICE);

/** `spawn` failed. If the actor still starts after the failure, it is stopped. */
export class SpawnError extends ReasonError<SpawnReason> {
  readonly code = 'SPAWN_FAILED';
  readonly nodeId: string;
  readonly behavior: string;

  constructor(nodeId: string, behavior: string, reason: SpawnReason, options?: Cause) {
    const what = `Could not spawn ${preview(behavior)} on ${nodeId}`;
    super(`${what} (${reason}): ${SPAWN_ADVICE.hints[reason]}`, reason, SPAWN_ADVICE, options);
    this.nodeId = nodeId;
    this.behavior = behavior;
  }
}

const READ_ONCE =
  'Read the state with `await ref.snapshot()`. ' +
  'Instead of `waitFor(ref, test)`, use `firstValueFrom(ref.snapshots$.pipe(filter(test)))`.';
const READ_ALL =
  'Subscribe to `ref.snapshots$`. ' +
  'Instead of `toPromise(ref)`, use `(await lastValueFrom(ref.snapshots$)).output`.';

const REMOTE_STATE_HINTS = {
  getSnapshot: `${READ_ONCE} Instead of \`stopChild(ref)\`, call \`ref.stop()\`.`,
  getPersistedSnapshot: READ_ONCE,
  subscribe: READ_ALL,
  select: READ_ALL,
  on: 'Emitted events stay on the node of the actor: have the actor send them as messages instead.',
} as const;

/** The methods of an XState actor that a reference does not have. */
export type RemoteStateMethod = keyof typeof REMOTE_STATE_HINTS;

/** A reference was used like a local XState actor, whose state can be read synchronously. */
export class RemoteStateError extends ClusterError {
  readonly code = 'REMOTE_STATE';
  readonly hint: string;
  readonly method: RemoteStateMethod;

  constructor(method: RemoteStateMethod) {
    const hint = REMOTE_STATE_HINTS[method];
    super(`A reference has no ${method}(), since its actor may run on another node. ${hint}`);
    this.hint = hint;
    this.method = method;
  }
}

/** The `Ref` of the actor that holds a name. */
export interface NameHolder {
  readonly id: string;
  readonly nodeId: string;
  readonly number: number;
}

/** Another live actor has the name. */
export class NameTakenError extends ClusterError {
  readonly code = 'NAME_TAKEN';
  readonly hint =
    'Use the actor that has the name, choose another name, or unregister that actor first.';
  /** The name that is taken. (`name` holds the class name, as in every error.) */
  readonly actorName: string;
  readonly holder: NameHolder;

  constructor(actorName: string, holder: NameHolder) {
    super(`The name ${preview(actorName)} is taken by ${holder.id}`);
    this.actorName = actorName;
    this.holder = holder;
  }
}

const NAME_ADVICE = {
  hints: {
    invalid: 'Names of actors, groups and topics must have 1 to 255 bytes in UTF-8.',
    no_actor: 'There is no such actor any more: find or spawn another one.',
    full: "The actor's node has reached `limits.maxNames`, which counts names and group memberships.",
    timeout: 'The node did not answer in time, but may have done what it was asked.',
    node_down: 'The node is not connected, or was lost.',
    cancelled: 'The signal was aborted, but the node may have done what it was asked.',
    failed: 'The node refused the request: check whether it runs the same release.',
  },
  retryable: ['full', 'timeout', 'node_down'],
} as const;

export type NameReason = keyof typeof NAME_ADVICE.hints;

/** Registering, removing or looking up a name or a group membership failed. */
export class NameError extends ReasonError<NameReason> {
  readonly code = 'NAME_FAILED';
  /** The name of the actor or the group. */
  readonly actorName: string;

  constructor(actorName: string, reason: NameReason, options?: Cause) {
    const what = `The request about the name ${preview(actorName)} failed`;
    super(`${what} (${reason}): ${NAME_ADVICE.hints[reason]}`, reason, NAME_ADVICE, options);
    this.actorName = actorName;
  }
}

/** A message was sent to a group that has no members. */
export class EmptyGroupError extends ClusterError {
  readonly code = 'EMPTY_GROUP';
  readonly hint = 'Wait until `members$` shows a member.';
  override readonly retryable = true;
  readonly group: string;
  readonly delivered = 'no';

  constructor(group: string) {
    super(`The group ${preview(group)} has no members`);
    this.group = group;
  }
}

/** A node has reached a limit. The call did nothing. */
export class ActorLimitError extends ClusterError {
  readonly code = 'ACTOR_LIMIT';
  readonly hint =
    'Stop actors or monitors that you no longer need, or raise the limit on that node.';
  override readonly retryable = true;
  readonly nodeId: string;
  readonly limit: 'maxActors' | 'maxMonitors';

  constructor(nodeId: string, limit: 'maxActors' | 'maxMonitors') {
    super(`${nodeId} has reached \`limits.${limit}\``);
    this.nodeId = nodeId;
    this.limit = limit;
  }
}

const LINK_ADVICE = {
  hints: {
    node_down: 'The nodes of the two actors are not connected, to each other or to this node.',
    timeout: 'The nodes of the two actors did not answer in time.',
    cancelled: "The caller's signal was aborted.",
    full: 'One of the nodes has as many links and monitors as `limits.maxMonitors` allows.',
    overloaded: 'Too many messages wait for one of the nodes: try again later.',
    not_stoppable:
      'One of the two actors is a child, which only its parent may stop: link to the parent instead.',
    failed:
      'One of the nodes could not carry out the request: check whether both run the same release.',
  },
  retryable: ['node_down', 'timeout', 'cancelled', 'full', 'overloaded'],
} as const;

export type ActorLinkReason = keyof typeof LINK_ADVICE.hints;

export const isActorLinkReason = reasonIn(LINK_ADVICE);

/** `link` did not link the two actors; or `unlink` failed, and they may still be linked. */
export class ActorLinkError extends ReasonError<ActorLinkReason> {
  readonly code = 'ACTOR_LINK_FAILED';
  /** The ids of the two actors. */
  readonly targets: readonly [string, string];

  constructor(a: string, b: string, reason: ActorLinkReason, options?: Cause) {
    const what = `Could not change the link of ${a} and ${b}`;
    super(`${what} (${reason}): ${LINK_ADVICE.hints[reason]}`, reason, LINK_ADVICE, options);
    this.targets = [a, b];
  }
}

/** The error with which an actor ends because a linked actor has ended. */
export class LinkedActorError extends ClusterError {
  readonly code = 'LINKED_ACTOR_DOWN';
  readonly hint = "The error's `target` is the actor that ended first: check why it ended.";
  /** The id of the first actor to end. */
  readonly target: string;
  readonly reason: 'error' | 'no_actor' | 'node_down';

  constructor(target: string, reason: 'error' | 'no_actor' | 'node_down', options?: Cause) {
    super(`The linked actor ${target} is down (${reason})`, options);
    this.target = target;
    this.reason = reason;
  }
}
