/**
 * Presents the actors of a node to inspectors as one tree. Its root is the lifecycle chart, named
 * `cluster@` and the node's id, which is the parent of the node's other charts and of the user's
 * machines. Session ids get a prefix, so that they are unique across processes.
 */
import type { ActorRefLike, InspectionEvent } from 'xstate';
import { ActorRefBase } from '../../actors/association/actor-ref-base.ts';
import { shownNames } from '../../actors/running/shown-names.ts';
import { parentOf, setParent } from '../../xstate/actors.ts';

export class InspectorTree {
  /** The id of the node, or null if it has none yet. */
  node: string | null = null;
  readonly #prefix: string;
  readonly #root: ActorRefLike | null;
  readonly #renamed = new WeakMap<ActorRefLike, ActorRefLike>();

  /** `root` is null for an inspector that does not get the lifecycle chart. */
  constructor(prefix: string, root: ActorRefLike | null) {
    this.#prefix = prefix;
    this.#root = root;
  }

  /** Copies the event, with the names and session ids that its actors have in the tree. */
  present(event: InspectionEvent): InspectionEvent {
    const shared = { rootId: this.#prefix + event.rootId, actorRef: this.#rename(event.actorRef) };
    if ('sourceRef' in event && event.sourceRef) {
      return { ...event, ...shared, sourceRef: this.#rename(event.sourceRef) };
    }
    return { ...event, ...shared };
  }

  /** The name begins with the id of the chart, by which programs recognize a lifecycle chart. */
  get #rootName(): string {
    return this.node === null ? 'cluster' : `cluster@${this.node}`;
  }

  #rename(actorRef: ActorRefLike): ActorRefLike {
    // A reference needs no prefix: its id is already unique, and the same on every node.
    if (actorRef instanceof ActorRefBase) return actorRef;
    const known = this.#renamed.get(actorRef);
    if (known) return known;
    const sessionId = { value: this.#prefix + actorRef.sessionId, enumerable: true };
    const isRoot = actorRef === this.#root;
    // An unnamed actor's id is its session id. Inspectors compare the two, so prefix both.
    const isNameless = 'id' in actorRef && actorRef.id === actorRef.sessionId;
    const shown = shownNames.get(actorRef);
    const name = shown === undefined ? sessionId : { value: shown, enumerable: true };
    // A getter, since the next start may give the node another id.
    const id = isRoot ? { get: () => this.#rootName, enumerable: true } : isNameless && name;
    const renamed: ActorRefLike = Object.create(actorRef, id ? { sessionId, id } : { sessionId });
    this.#renamed.set(actorRef, renamed);
    const parent = parentOf(actorRef);
    if (parent) setParent(renamed, this.#rename(parent));
    // Make a root actor a child of the lifecycle chart. The parent object has only a session id,
    // because an inspector must not reach real actors through the redacted copy of an entity.
    else if (this.#root && !isRoot) {
      setParent(renamed, { sessionId: this.#prefix + this.#root.sessionId });
    }
    return renamed;
  }
}
