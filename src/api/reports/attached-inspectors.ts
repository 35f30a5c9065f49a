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
import type { Scope } from './inspector-scope.ts';
import { InspectorTree } from './inspector-tree.ts';

type Sort = 'lifecycle' | 'entity' | 'other';

/** The functions that pass an event to one inspector, for each sort of root actor. */
interface Attachment extends Readonly<Record<Sort, Inspect>> {
  readonly includes: Scope;
}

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
  readonly #attachments = new Set<Attachment>();
  /** The root actors whose systems send their events here. */
  readonly #followed = new WeakSet<AnyActorRef>();

  constructor(node: InspectedNode) {
    this.#node = node;
  }

  /** Shows the running actors to the inspector, and returns the function that detaches it. */
  attach(inspector: Inspector, includes: Scope): () => void {
    const { chart, inventory, prefix, failed } = this.#node;
    const tree = new InspectorTree(prefix, includes({ machine: OWN, key: '' }) ? chart : null);
    const other = deliveryTo(inspector, tree, failed);
    const filter = new InspectorFilter();
    const attachment: Attachment = {
      includes,
      other,
      entity: redactingInspector(other, inventory.isSecret),
      lifecycle: (event) => {
        tree.node = this.#node.id() ?? tree.node;
        const passed = filter.pass(event);
        if (passed) other(passed);
      },
    };
    for (const root of inventory.rootActors().filter(includes)) {
      this.#follow(root);
      announce(root.actor, attachment[sortOf(root)], true);
    }
    this.#attachments.add(attachment);
    inventory.onRootActor = (root) => {
      for (const each of this.#attachments) {
        if (!each.includes(root)) continue;
        this.#follow(root);
        announce(root.actor, each[sortOf(root)], false);
      }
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
      let isWanted = false;
      for (const attachment of this.#attachments) {
        if (!attachment.includes(root)) continue;
        isWanted = true;
        attachment[sort](event);
      }
      if (isWanted) return;
      // The actor's last inspector is gone, so XState can stop creating events for it.
      subscription.unsubscribe();
      this.#followed.delete(actor);
    });
  }
}

function sortOf({ machine }: RootActor): Sort {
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
