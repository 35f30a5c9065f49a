/**
 * The unsettled calls with a key that one run of this node has made to one service.
 *
 * A map by key would make each small call a sixth slower. So calls are grouped by their key only
 * when the order is at risk, because the replicas have changed or one of them has refused a call.
 */
import type { ActorNode } from '../actors/actor-node.ts';
import type { Ref } from '../actors/refs/ref.ts';
import { FIXED } from '../limits.ts';

export interface OrderedCall {
  /** A call that was made earlier has a lower position. */
  readonly position: number;
  /** Its index among the ungrouped calls. */
  index: number;
  /** Adds the call to the `KeyCalls` of its key. */
  group(): void;
  wake(): void;
}

/** The calls of a key that are pending on one replica. */
export interface SentCalls {
  readonly replica: Ref;
  /** The groups of their methods. A stopping replica leaves those that another one can serve. */
  readonly methodGroups: Set<string>;
  /** Oldest first. */
  readonly pending: Set<OrderedCall>;
  /** Whether the replica has returned one of them, as it does just before it withdraws. */
  hasRefused: boolean;
  /** Undefined until a call has to wait, and then whether the replica has started them all. */
  haveStarted: boolean | undefined;
}

export interface KeyCalls {
  /** The number of calls that have not settled. */
  count: number;
  readonly sent: Set<SentCalls>;
  /** The calls that wait in this node, oldest first. */
  readonly waiting: OrderedCall[];
}

const orders = new WeakMap<ActorNode, Map<string, KeyOrder>>();

export class KeyOrder {
  readonly node: ActorNode;
  readonly keys = new Map<string, KeyCalls>();
  lastPosition = 0;
  waitingCount = 0;
  /** The members that the group of each method had at its last call. */
  readonly #replicas = new Map<string, readonly Ref[]>();
  #ungrouped: OrderedCall[] = [];
  /** The open questions to stopping replicas, by the uid of their node. All keys share them. */
  readonly #questions = new Map<string, Promise<unknown>>();

  private constructor(node: ActorNode) {
    this.node = node;
  }

  static of(node: ActorNode, service: string): KeyOrder {
    const known = orders.get(node)?.get(service);
    if (known) return known;
    const order = new KeyOrder(node);
    orders.set(node, (orders.get(node) ?? new Map<string, KeyOrder>()).set(service, order));
    return order;
  }

  add(call: OrderedCall, key: string, methodGroup: string): void {
    const replicas = this.node.directory.groups.members(methodGroup);
    if (replicas !== this.#replicas.get(methodGroup)) {
      this.groupAll();
      this.#replicas.set(methodGroup, replicas);
    }
    if (this.keys.size > 0 && this.keys.has(key)) call.group();
    else call.index = this.#ungrouped.push(call) - 1;
  }

  /** Removes an ungrouped call. */
  remove({ index }: OrderedCall): void {
    const last = this.#ungrouped.pop();
    if (!last || last.index === index) return;
    this.#ungrouped[index] = last;
    last.index = index;
  }

  groupAll(): void {
    const calls = this.#ungrouped.sort((a, b) => a.position - b.position);
    this.#ungrouped = [];
    for (const call of calls) call.group();
  }

  hasWithdrawn({ methodGroups, replica }: SentCalls): boolean {
    const { groups } = this.node.directory;
    return [...methodGroups].some(
      (name) => !groups.members(name).some((ref) => ref.equals(replica)),
    );
  }

  /** Resolves once our calls on that node have started. */
  whenStarted({ nodeId, uid }: Ref): Promise<unknown> {
    const open = this.#questions.get(uid);
    if (open) return open;
    const peer = this.node.refHost.associationTo(nodeId, uid);
    const answered = new Promise((resolve) =>
      peer.callSystem(['calls.started'], FIXED.maxTimerMs, resolve),
    ).then(() => this.#questions.delete(uid));
    this.#questions.set(uid, answered);
    return answered;
  }
}
