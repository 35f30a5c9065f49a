/**
 * Keeps the order of this node's calls with one key while their replica stops. That replica still
 * runs its backlog, so a newer call must not go to the key's next replica before the earlier ones
 * have started or come back. It does not wait for their end, because a method may run for long.
 */
import type { ActorNode } from '../actors/actor-node.ts';
import { onAbort } from '../actors/association/on-abort.ts';
import { serviceGroup } from '../actors/names/service-groups.ts';
import type { Ref } from '../actors/refs/ref.ts';
import { AskError, OverloadedError } from '../errors/actors.ts';
import { FIXED } from '../limits.ts';

/** The calls of a key that were last sent, all to one replica. */
interface Sent {
  readonly replica: Ref;
  pending: number;
  /** Whether the replica has returned one of them, as it does just before it withdraws. */
  hasRefused: boolean;
  /** Undefined until a call has to wait, and then whether the replica has started them all. */
  haveStarted: boolean | undefined;
}

interface Key {
  /** The number of calls that have not settled. */
  count: number;
  sent: Sent | undefined;
  /** The calls that wait in this node, oldest first. */
  readonly waiting: KeyedCall[];
}

/** The keys with unsettled calls of one service, from one run of this node. */
class KeyOrder {
  readonly node: ActorNode;
  readonly keys = new Map<string, Key>();
  lastPosition = 0;
  waitingCount = 0;
  readonly #group: string;
  /** The open questions to stopping replicas, by the uid of their node. All keys share them. */
  readonly #questions = new Map<string, Promise<unknown>>();

  constructor(node: ActorNode, service: string) {
    this.node = node;
    this.#group = serviceGroup(service);
  }

  isReplica(ref: Ref): boolean {
    return this.node.directory.groups.members(this.#group).some((member) => member.equals(ref));
  }

  /** Resolves once our calls on that node have started. An earlier release refuses at once. */
  whenStarted({ nodeId, uid }: Ref): Promise<unknown> {
    const open = this.#questions.get(uid);
    if (open) return open;
    const peer = this.node.refHost.associationTo(nodeId, uid);
    const answered = new Promise((resolve) =>
      peer.callService(['calls.started'], FIXED.maxTimerMs, resolve),
    ).then(() => this.#questions.delete(uid));
    this.#questions.set(uid, answered);
    return answered;
  }
}

const orders = new WeakMap<ActorNode, Map<string, KeyOrder>>();

function orderOf(node: ActorNode, service: string): KeyOrder {
  const known = orders.get(node)?.get(service);
  if (known) return known;
  const order = new KeyOrder(node, service);
  orders.set(node, (orders.get(node) ?? new Map<string, KeyOrder>()).set(service, order));
  return order;
}

/** One call with a key, from its first choice of a replica until `end`. */
export class KeyedCall {
  readonly #order: KeyOrder;
  readonly #name: string;
  readonly #key: Key;
  readonly #position: number;
  /** Set while an attempt is pending. */
  #sent: Sent | undefined;
  /** Set while the call is among the waiting ones. */
  #wake: (() => void) | undefined;

  constructor(node: ActorNode, service: string, name: string) {
    const order = orderOf(node, service);
    const key = order.keys.get(name) ?? { count: 0, sent: undefined, waiting: [] };
    if (key.count === 0) order.keys.set(name, key);
    key.count += 1;
    order.lastPosition += 1;
    this.#order = order;
    this.#name = name;
    this.#key = key;
    this.#position = order.lastPosition;
  }

  mustWait(replica: Ref): boolean {
    const { sent, waiting } = this.#key;
    if (waiting[0] && waiting[0].#position < this.#position) return true;
    if (!sent || sent.pending === 0 || sent.haveStarted || sent.replica.equals(replica))
      return false;
    if (!sent.hasRefused && this.#order.isReplica(sent.replica)) return false;
    if (sent.haveStarted === undefined) void this.#awaitStarts(sent);
    return true;
  }

  async #awaitStarts(sent: Sent): Promise<void> {
    sent.haveStarted = false;
    await this.#order.whenStarted(sent.replica);
    sent.haveStarted = true;
    this.#wakeOldest();
  }

  /**
   * Resolves to the time that is left, once the call may be sent.
   *
   * @throws AskError, OverloadedError
   */
  async wait(replica: Ref, deadline: number, signal: AbortSignal | null): Promise<number> {
    const { limits, ports } = this.#order.node;
    if (this.#order.waitingCount >= limits.maxPendingAsks)
      throw new OverloadedError(replica.nodeId, 'asks');
    const { waiting } = this.#key;
    const at = waiting.findLastIndex((other) => other.#position < this.#position) + 1;
    waiting.splice(at, 0, this);
    this.#order.waitingCount += 1;
    this.#wake = () => {};
    for (;;) {
      const leftMs = deadline - ports.clock.now();
      if (leftMs <= 0) throw new AskError(replica.id, 'timeout', 'no');
      if (signal?.aborted)
        throw new AskError(replica.id, 'cancelled', 'no', { cause: signal.reason });
      if (!this.mustWait(replica)) return leftMs;
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      const timer = ports.clock.setTimeout(this.#wake, leftMs);
      const detach = signal && onAbort(signal, this.#wake);
      await woken;
      ports.clock.clearTimeout(timer);
      detach?.();
    }
  }

  sendTo(replica: Ref): void {
    const key = this.#key;
    if (!key.sent || key.sent.haveStarted || !key.sent.replica.equals(replica))
      key.sent = { replica, pending: 0, hasRefused: false, haveStarted: undefined };
    key.sent.pending += 1;
    this.#sent = key.sent;
    this.#stopWaiting();
  }

  /** Notes that the replica has refused the call, which goes to another one. */
  refused(): void {
    if (this.#sent) this.#sent.hasRefused = true;
    this.#endAttempt();
  }

  end(): void {
    this.#endAttempt();
    this.#stopWaiting();
    this.#key.count -= 1;
    if (this.#key.count === 0) this.#order.keys.delete(this.#name);
  }

  #endAttempt(): void {
    if (!this.#sent) return;
    this.#sent.pending -= 1;
    if (this.#sent.pending === 0) this.#wakeOldest();
    this.#sent = undefined;
  }

  #stopWaiting(): void {
    if (!this.#wake) return;
    const { waiting } = this.#key;
    waiting.splice(waiting.indexOf(this), 1);
    this.#order.waitingCount -= 1;
    this.#wake = undefined;
    this.#wakeOldest();
  }

  #wakeOldest(): void {
    const oldest = this.#key.waiting[0];
    if (oldest) oldest.#wake?.();
  }
}
