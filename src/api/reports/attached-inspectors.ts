/**
 * The inspectors of `attachInspector`, which join actors that are already running. This module
 * keeps no reference to any actor, so an actor that has ended can be garbage collected.
 */
import type { AnyActorRef } from 'xstate';
import type { Inspect } from '../../actors/running/launch.ts';
import { redactingInspector } from '../../actors/running/redacting-inspector.ts';
import { shownNames } from '../../actors/running/shown-names.ts';
import { fieldsOf } from '../../fields.ts';
import type { Inventory, RootActor } from '../../inventory/inventory.ts';
import { isStored, KEYED, OWN } from '../../inventory/machine-id.ts';
import type { Inspector } from '../config/config.ts';
import { deliveryTo } from './inspector.ts';
import { InspectorFilter } from './inspector-filter.ts';
import { InspectorTree } from './inspector-tree.ts';

/** The functions that pass an event to one inspector, for each sort of root actor. */
type Attachment = Readonly<Record<'lifecycle' | 'entity' | 'other', Inspect>>;

export interface InspectedNode {
  readonly chart: AnyActorRef;
  readonly inventory: Inventory;
  /** The prefix of the session ids. */
  readonly prefix: string;
  /** Undefined while the node has no port. */
  id(): string | undefined;
  /** Receives the first error of each inspector. */
  failed(error: unknown): void;
}

export class AttachedInspectors {
  readonly #node: InspectedNode;
  readonly #tree: InspectorTree;
  readonly #attachments = new Set<Attachment>();
  /** The root actors whose systems send their events here. */
  readonly #followed = new WeakSet<AnyActorRef>();

  constructor(node: InspectedNode) {
    this.#node = node;
    this.#tree = new InspectorTree(node.prefix, node.chart);
  }

  /** Shows the running actors to the inspector, and returns the function that detaches it. */
  attach(inspector: Inspector): () => void {
    const { inventory, failed } = this.#node;
    const other = deliveryTo(inspector, this.#tree, failed);
    const filter = new InspectorFilter();
    const attachment: Attachment = {
      other,
      entity: redactingInspector(other, inventory.isSecret),
      lifecycle: (event) => {
        this.#tree.node = this.#node.id() ?? this.#tree.node;
        const passed = filter.pass(event);
        if (passed) other(passed);
      },
    };
    for (const root of inventory.rootActors()) {
      this.#follow(root);
      announce(root.actor, attachment[sortOf(root)], true);
    }
    this.#attachments.add(attachment);
    inventory.onRootActor = (root) => {
      this.#follow(root);
      for (const each of this.#attachments) announce(root.actor, each[sortOf(root)], false);
    };
    return () => {
      this.#attachments.delete(attachment);
      if (this.#attachments.size === 0) inventory.onRootActor = null;
    };
  }

  #follow(root: RootActor): void {
    const { actor, machine, key } = root;
    if (this.#followed.has(actor)) return;
    this.#followed.add(actor);
    if (machine.startsWith(KEYED)) shownNames.set(actor, `${machine.slice(KEYED.length)}/${key}`);
    const sort = sortOf(root);
    const subscription = actor.system.inspect((event) => {
      for (const attachment of this.#attachments) attachment[sort](event);
      if (this.#attachments.size > 0) return;
      // The last inspector is gone, so XState can stop creating events for this actor.
      subscription.unsubscribe();
      this.#followed.delete(actor);
    });
  }
}

function sortOf({ machine }: RootActor): keyof Attachment {
  if (machine === OWN) return 'lifecycle';
  return isStored(machine) ? 'entity' : 'other';
}

/**
 * Reports an actor and its descendants, as XState does when it creates them. An actor that has not
 * started yet will report its first snapshot itself.
 */
function announce(root: AnyActorRef, inspect: Inspect, hasStarted: boolean): void {
  const rootId = root.sessionId;
  const event = { type: 'xstate.init' };
  // A set visits the values that are added during the loop, and each of them only once.
  const actors = new Set([root]);
  for (const actorRef of actors) {
    const snapshot = snapshotOf(actorRef);
    if (snapshot === null) continue;
    inspect({ type: '@xstate.actor', rootId, actorRef });
    if (hasStarted) inspect({ type: '@xstate.snapshot', rootId, actorRef, event, snapshot });
    for (const child of Object.values(fieldsOf(fieldsOf(snapshot).children))) {
      if (child) actors.add(child as AnyActorRef);
    }
  }
}

/** XState throws for an actor whose initial snapshot could not be computed. */
function snapshotOf(actor: AnyActorRef): ReturnType<AnyActorRef['getSnapshot']> | null {
  try {
    return actor.getSnapshot();
  } catch {
    return null;
  }
}
