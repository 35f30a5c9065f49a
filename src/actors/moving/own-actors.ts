/**
 * Preserves the references among the actors of one machine when it moves to another node. XState
 * itself restores only references to a direct child, and only in the objects and arrays of a
 * context.
 */
import type { AnyActor, AnyActorRef } from 'xstate';
import { isCollection, Walk } from '../../codec/walk.ts';
import { fieldsOf, isPlain } from '../../fields.ts';
import { MOVES } from '../../limits/moves.ts';
import { FIXED } from '../../limits.ts';
import { parentOf, phaseOf } from '../../xstate/actors.ts';
import { isStandIn } from '../../xstate/children.ts';
import { actorMarker, isActorMarker } from '../../xstate/snapshots.ts';
import { isTarget } from '../../xstate/systems.ts';

/** The ids from the root machine down to an actor. */
type Path = readonly string[];

/** A value that is cyclic, too deep or too large stays as it is, and the codec refuses it. */
const SEARCH = {
  maxDepth: FIXED.maxDecodeDepth,
  maxValues: MOVES.maxStateValues,
  cut: (container: object) => container,
  keepsUnchanged: true,
  visitsMapKeys: true,
};

export function childrenOf(actor: AnyActorRef): Readonly<Record<string, AnyActorRef | undefined>> {
  return actor.getSnapshot()?.children ?? {};
}

/** The actor and all actors below it, each with its path. */
export function* pathsBelow(actor: AnyActorRef, path: Path = []): Generator<[AnyActorRef, Path]> {
  yield [actor, path];
  for (const [key, child] of Object.entries(childrenOf(actor))) {
    if (child) yield* pathsBelow(child, [...path, key]);
  }
}

export function actorAt(root: AnyActorRef, path: Path): AnyActorRef | undefined {
  let actor: AnyActorRef | undefined = root;
  for (const id of path) {
    actor = actor && Object.hasOwn(childrenOf(actor), id) ? childrenOf(actor)[id] : undefined;
  }
  return actor;
}

/** XState visits each byte in a context that it persists, but does not see a private field. */
class HiddenBytes {
  readonly #bytes: unknown;

  constructor(bytes: unknown) {
    this.#bytes = bytes;
  }

  get bytes(): unknown {
    return this.#bytes;
  }
}

/** The actor's persisted snapshot, which must then pass through `ReferenceWriter`. */
export function persistedQuickly(actor: AnyActor): unknown {
  const walk = new Walk(SEARCH);
  const hide = (part: unknown): unknown => {
    if (ArrayBuffer.isView(part)) return new HiddenBytes(part);
    return isContainer(part) && !isTarget(part) ? walk.into(part, hide) : part;
  };
  const snapshot = actor.getSnapshot();
  return actor.logic.getPersistedSnapshot({ ...snapshot, context: hide(snapshot.context) });
}

/** Replaces each reference to one of the machine's actors by a marker with its path. */
export class ReferenceWriter {
  /** The id of a referenced actor that does not move with the machine, if there is one. */
  strayId: unknown;
  /** The referenced children that have ended, each with the number in its markers. */
  readonly ended = new Map<AnyActorRef, number>();
  readonly #paths: ReadonlyMap<unknown, Path>;
  readonly #walk = new Walk(SEARCH);
  readonly #keepsEnded: boolean;

  /**
   * With `keepsEnded`, referenced children that their parent no longer lists in `children` are
   * collected in `ended`.
   */
  constructor(paths: ReadonlyMap<unknown, Path>, keepsEnded: boolean) {
    this.#keepsEnded = keepsEnded;
    this.#paths = paths;
  }

  /**
   * Returns `stored`, a persisted value, with markers for its references. `live` is the value from
   * which XState has made `stored`. It is needed to find out which actor one of XState's own
   * markers stands for.
   */
  write(stored: unknown, live?: unknown): unknown {
    if (typeof stored !== 'object' || stored === null) return stored;
    if (stored instanceof HiddenBytes) return stored.bytes;
    const isMarker = isActorMarker(stored);
    const actor = isMarker ? live : stored;
    const path = this.#paths.get(actor);
    if (path) return { ...actorMarker(fieldsOf(stored).id), path };
    if (this.#keepsEnded && isTarget(actor) && this.#isEndedChild(actor)) {
      if (!this.ended.has(actor)) this.ended.set(actor, this.ended.size);
      return { ...actorMarker(actor.id), ended: this.ended.get(actor) };
    }
    if (isMarker) this.strayId ??= fieldsOf(stored).id;
    if (!isContainer(stored)) return stored;
    return this.#walk.into(stored, (part, key) => this.write(part, this.#partOf(live, key)));
  }

  #isEndedChild(actor: AnyActorRef): boolean {
    if (isStandIn(actor)) return true;
    const parent = parentOf(actor);
    if (!parent || phaseOf(actor) === 'running') return false;
    return this.#paths.has(parent) || this.#isEndedChild(parent);
  }

  #partOf(live: unknown, key: unknown): unknown {
    // A persisted child has the form `{ snapshot, src }`.
    if (key === 'snapshot' && this.#paths.has(live)) return (live as AnyActorRef).getSnapshot();
    return typeof key === 'string' || typeof key === 'number' ? fieldsOf(live)[key] : undefined;
  }
}

/**
 * Finds the markers in a state before XState's restore overwrites them. Returns a function that
 * puts the restored actors in their places. Until then, binary data is taken out of its objects and
 * arrays, because that restore would visit each byte.
 */
export function findReferences(
  state: object,
  standIns: readonly (AnyActorRef | undefined)[],
): (root: AnyActorRef) => void {
  const walk = new Walk(SEARCH);
  const places: (readonly [container: object, key: unknown, marker: unknown])[] = [];
  const search = (container: object): unknown =>
    walk.into(container, (part, key) => {
      const isHidden =
        ArrayBuffer.isView(part) &&
        !(container instanceof Map || container instanceof Set) &&
        Reflect.set(container, String(key), null);
      if (isHidden || pathIn(part) || isEndedMarker(part)) places.push([container, key, part]);
      else if (isContainer(part)) search(part);
      return part;
    });
  search(state);
  for (const each of standIns) if (each) search(each.getSnapshot());
  return (root) => {
    const resolve = (part: unknown) => {
      if (isEndedMarker(part)) return standIns[part.ended];
      const path = pathIn(part);
      return path ? actorAt(root, path) : part;
    };
    const collections = new Set<Map<unknown, unknown> | Set<unknown>>();
    for (const [container, key, marker] of places) {
      if (container instanceof Map || container instanceof Set) collections.add(container);
      else Reflect.set(container, String(key), resolve(marker));
    }
    // A collection is filled again, since replacing a key would change its order.
    for (const collection of collections) {
      const entries = [...collection.entries()];
      collection.clear();
      for (const [key, part] of entries) {
        if (collection instanceof Map) collection.set(resolve(key), resolve(part));
        else collection.add(resolve(part));
      }
    }
  };
}

/** Replaces the references to actors below `root`, and copies only the containers around them. */
export function replaceChildren(
  value: unknown,
  root: AnyActorRef,
  replace: (child: AnyActorRef) => AnyActorRef,
): unknown {
  const paths = new Map<unknown, Path>(pathsBelow(root));
  if (paths.size === 1) return value;
  const walk = new Walk(SEARCH);
  const visit = (part: unknown): unknown => {
    if (paths.get(part)?.length && isTarget(part)) return replace(part);
    return isContainer(part) ? walk.into(part, visit) : part;
  };
  return visit(value);
}

function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null && (isPlain(value) || isCollection(value));
}

function isEndedMarker(value: unknown): value is { ended: number } {
  return isActorMarker(value) && typeof fieldsOf(value).ended === 'number';
}

function pathIn(value: unknown): Path | undefined {
  const path = isActorMarker(value) && fieldsOf(value).path;
  return Array.isArray(path) ? path : undefined;
}
