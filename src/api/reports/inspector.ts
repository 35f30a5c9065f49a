/**
 * Connects XState inspection with the user's inspector. Errors of the inspector are caught, since
 * they would break the transition. Session ids get a prefix, to be unique across processes.
 */
import type { ActorRefLike, AnyActorRef, InspectionEvent, Subscription } from 'xstate';
import { ActorRefBase } from '../../actors/association/actor-ref-base.ts';
import type { Inspect } from '../../actors/running/launch.ts';
import { parentOf, setParent } from '../../xstate/actors.ts';
import type { Inspector } from '../config/config.ts';

export class InspectorBridge {
  readonly #prefix: string;
  readonly #failed: (error: unknown) => void;
  readonly #renamed = new WeakMap<ActorRefLike, ActorRefLike>();
  /** The inspection subscription. Null without an inspector, to save XState creating the events. */
  #watch: Subscription | null = null;
  #inspect: Inspect | null = null;
  #hasFailed = false;

  constructor(prefix: string, failed: (error: unknown) => void) {
    this.#prefix = prefix;
    this.#failed = failed;
  }

  /** Shows the root actor and its children to this inspector instead of the previous one. */
  attach(root: AnyActorRef, inspector: Inspector | undefined): void {
    this.#watch?.unsubscribe();
    this.#watch = null;
    this.#hasFailed = false;
    this.#inspect = null;
    if (!inspector) return;
    this.#inspect =
      typeof inspector === 'function' ? inspector : (event) => inspector.next?.(event);
    // The root actor was created before the inspector was attached.
    this.#deliver({ type: '@xstate.actor', rootId: root.sessionId, actorRef: root });
    this.#watch = root.system.inspect((event) => this.#deliver(event));
  }

  /**
   * The `inspect` option for other root actors, such as spawned ones. Null without an inspector.
   */
  get inspect(): Inspect | null {
    return this.#inspect && ((event) => this.#deliver(event));
  }

  #deliver(event: InspectionEvent): void {
    try {
      this.#inspect?.(this.#withPrefixedIds(event));
    } catch (error) {
      // Report only once: a faulty inspector would throw at every transition.
      if (!this.#hasFailed) this.#failed(error);
      this.#hasFailed = true;
    }
  }

  #withPrefixedIds(event: InspectionEvent): InspectionEvent {
    const shared = { rootId: this.#prefix + event.rootId, actorRef: this.#rename(event.actorRef) };
    if ('sourceRef' in event && event.sourceRef) {
      return { ...event, ...shared, sourceRef: this.#rename(event.sourceRef) };
    }
    return { ...event, ...shared };
  }

  #rename(actorRef: ActorRefLike): ActorRefLike {
    // A reference needs no prefix: its id is already unique, and the same on every node.
    if (actorRef instanceof ActorRefBase) return actorRef;
    const known = this.#renamed.get(actorRef);
    if (known) return known;
    const sessionId = { value: this.#prefix + actorRef.sessionId, enumerable: true };
    // An unnamed actor's id is its session id. Inspectors compare the two, so prefix both.
    const isNameless = 'id' in actorRef && actorRef.id === actorRef.sessionId;
    const renamed: ActorRefLike = Object.create(
      actorRef,
      isNameless ? { sessionId, id: sessionId } : { sessionId },
    );
    this.#renamed.set(actorRef, renamed);
    const parent = parentOf(actorRef);
    if (parent) setParent(renamed, this.#rename(parent));
    return renamed;
  }
}
