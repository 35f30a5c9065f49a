import type { AnyActorRef, AnyMachineSnapshot, StateValue } from 'xstate';
import { Walk, type WalkOptions } from '../../../codec/walk.ts';
import { NotDurableError } from '../../../errors/machines.ts';
import { type ActorId, isActorId } from '../../../xstate/actors.ts';
import { endedMachineFields, resolvedAt, standIn } from '../../../xstate/children.ts';
import type { ActorPath } from '../../record/entity-record.ts';
import { unmarked, type Warn, watchLeftOut } from './trimmed.ts';

/** The last snapshot of a child actor that has ended or was stopped, as plain data. */
export interface EndedState {
  readonly status: string;
  readonly value?: StateValue;
  readonly tags?: ReadonlySet<string>;
  /**
   * Set if the ended actor ran a machine. It lists the `src` of each actor from the root down to
   * this one, so that the machine's definition can be looked up again. Unlike the other fields, it
   * is not part of the snapshot.
   */
  readonly sources?: readonly string[];
}

/**
 * The snapshot to assume for an ended actor in a record of storage format 1, which stores only the
 * actor's id.
 */
const STOPPED: EndedState = { status: 'stopped' };

/** Represents an actor of the entity in a stored value, until that actor has been restored. */
export class ActorPlaceholder {
  /**
   * The actor's path from the root. Null for an actor that had ended when the record was written.
   */
  readonly path: ActorPath | null;
  /** The id as the application gave it, which may be a number. */
  readonly givenId: ActorId;
  /**
   * The actor's last snapshot. If the actor has ended, stored references to it are restored as a
   * dummy actor that returns this snapshot (see `endedActor`).
   */
  readonly state: EndedState;
  /**
   * Identifies the actor within one record: placeholders with the same identity stand for the same
   * actor. Null if the record does not say.
   */
  readonly identity: string | null;

  constructor(
    path: ActorPath | null,
    id: ActorId,
    state = STOPPED,
    identity: string | null = null,
  ) {
    this.state = state;
    this.path = path;
    this.givenId = id;
    this.identity = identity;
  }

  get id(): string {
    return String(this.givenId);
  }
}

/**
 * Decodes a reference to an ended actor, which is stored as `[id]` or `[id, state, number]`.
 * `state` is the actor's last snapshot. `number` tells apart actors that had the same id: it is
 * equal in all references to one actor. Returns undefined for other input.
 */
export function endedPlaceholder([id, state, number]: readonly unknown[]):
  | ActorPlaceholder
  | undefined {
  if (!isActorId(id)) return undefined;
  const isState = typeof state === 'object' && state !== null && 'status' in state;
  // A record of storage format 1 stores only `[id]`. Without a `number`, treat all references with
  // the same id as the same actor.
  if (!isState) return new ActorPlaceholder(null, id, STOPPED, `id ${id}`);
  const identity = typeof number === 'number' ? `number ${number}` : null;
  return new ActorPlaceholder(null, id, state as EndedState, identity);
}

const ended = new WeakMap<object, EndedState>();

/**
 * Creates a stand-in for an actor that has ended, but to which a stored value still refers. The
 * stand-in returns the actor's last snapshot and drops all events.
 */
export function endedActor(
  placeholder: ActorPlaceholder,
  root: AnyActorRef,
  warn: Warn,
): AnyActorRef {
  const { id, givenId, state } = placeholder;
  const { sources = [], ...fields } = state;
  /**
   * Rebuilds a full snapshot for the state value with the current machine. Warns and returns
   * undefined if the machine or the state no longer exists.
   */
  const resolved = (method: string, value: StateValue): AnyMachineSnapshot | undefined => {
    const whole = resolvedAt(root.getSnapshot()?.machine, sources, value, actor);
    if (whole) return whole;
    const what = `${method}() of the ended child '${id}' finds nothing, since its machine or its last state is gone`;
    warn(new NotDurableError(what, 'Check its `status` first.'));
    return undefined;
  };
  const ofMachine = endedMachineFields(state, resolved);
  const snapshot = unmarked(
    withActors({ ...fields, ...ofMachine }, () => undefined, warn),
    id,
    warn,
  );
  const actor: AnyActorRef = standIn(givenId, snapshot);
  ended.set(actor, state);
  return actor;
}

/**
 * If the actor is a stand-in that `endedActor` created for an ended actor, returns the stored state
 * from which it was built. Returns undefined for a real actor.
 */
export function keptStateOf(actor: object): EndedState | undefined {
  return ended.get(actor);
}

type ActorAt = (placeholder: ActorPlaceholder) => unknown;

/**
 * Options for `Walk` to visit every part of a value. Depth and size are unlimited, because the
 * machine would otherwise get an `ActorPlaceholder` in place of an actor beyond the limit. That is
 * safe, because the decoder has already limited stored values. `cut` is called for a cycle, which
 * only a migration's result can contain.
 */
const WHOLE_VALUE: WalkOptions = {
  maxDepth: Number.POSITIVE_INFINITY,
  maxValues: Number.POSITIVE_INFINITY,
  cut: () => {
    throw new RangeError('A value contains itself, so it cannot be stored. Remove the cycle.');
  },
  keepsUnchanged: true,
  visitsMapKeys: true,
};

/**
 * Replaces each `ActorPlaceholder` in the value with its actor. Sets and maps are always copied.
 * Arrays and objects are copied only if one of their parts is replaced.
 *
 * An `Error` in the value was stored without those of its fields that could not be encoded. `warn`
 * is called if the machine later reads such a missing field.
 */
export function withActors<T>(value: T, actorAt: ActorAt, warn?: Warn): T {
  const walk = new Walk(WHOLE_VALUE);
  const replaced = (part: unknown): unknown => {
    if (typeof part !== 'object' || part === null) return part;
    if (part instanceof ActorPlaceholder) return actorAt(part);
    if (warn && part instanceof Error) watchLeftOut(part, warn);
    if (part instanceof Set) return walk.into(part, replaced, new Set(part));
    if (part instanceof Map) return walk.into(part, replaced, new Map(part));
    // Objects without a prototype count as plain, since `Object.groupBy` creates them.
    const isPlain = (Object.getPrototypeOf(part) ?? Object.prototype) === Object.prototype;
    return isPlain || Array.isArray(part) ? walk.into(part, replaced) : part;
  };
  return replaced(value) as T;
}
