/**
 * Keeps the order of the calls that this node makes with one key. A replica starts its calls in the
 * order of their arrival, so a call only has to wait here while earlier ones have not started on
 * another replica. It does not wait for their end, because a method may run for long.
 */
import type { ActorNode } from '../actors/actor-node.ts';
import type { Ref } from '../actors/refs/ref.ts';
import { AskError, OverloadedError } from '../errors/actors.ts';
import { SERVICES } from '../limits/services.ts';
import { FIXED } from '../limits.ts';
import type { Timer } from '../ports.ts';
import { onAbort } from '../support/on-abort.ts';
import { sumOf } from '../support/sum-of.ts';

/** Asks a replica whether this node's calls there have started, up to the send `lastSend`. */
interface Question {
  readonly lastSend: number;
  /** The keys that wait for the answer. It is null once they have it. */
  keys: Set<KeyCalls> | null;
}

/** The calls of a key that are pending on one replica. */
interface SentCalls {
  readonly replica: Ref;
  /** Oldest first. */
  readonly pending: Set<KeyedCall>;
  lastSend: number;
  /** The latest question for each method that has had to wait for these calls. */
  readonly questions: Map<string, Question>;
}

interface KeyCalls {
  /** The number of calls that have not settled. */
  count: number;
  readonly sent: Set<SentCalls>;
  /** The calls that wait in this node, by method, and oldest first. */
  readonly waiting: Map<string, KeyedCall[]>;
}

function wakeOldest({ waiting }: KeyCalls): void {
  for (const [oldest] of waiting.values()) oldest?.wake?.();
}

const orders = new WeakMap<ActorNode, Map<string, KeyOrder>>();

/**
 * The unsettled calls with a key that one run of this node has made to one service. A map by key
 * would make each small call a sixth slower. So calls are grouped by their key only when the order
 * is at risk, because the replicas have changed or one of them has refused a call.
 */
export class KeyOrder {
  readonly node: ActorNode;
  readonly keys = new Map<string, KeyCalls>();
  /** Numbers the calls and their sends. */
  sequence = 0;
  waitingCount = 0;
  /** For each method, those that do not share its slots, according to the latest answer. */
  readonly unrelated = new Map<string, readonly unknown[]>();
  /** The replicas among which the last call has chosen. */
  #replicas: readonly Ref[] = [];
  #ungrouped: KeyedCall[] = [];
  /** The open questions, by replica and method. All keys share them. */
  readonly #questions = new Map<string, Question>();

  private constructor(node: ActorNode) {
    this.node = node;
    node.ports.clock.watchInvariants?.(this);
  }

  /** Only simulations call this. */
  invariants(): Record<string, boolean> {
    const keys = [...this.keys.values()];
    const waitingOf = ({ waiting }: KeyCalls) => sumOf(waiting.values(), ({ length }) => length);
    const pendingOf = ({ sent }: KeyCalls) => sumOf(sent, ({ pending }) => pending.size);
    return {
      'waitingCount is the number of waiting calls': this.waitingCount === sumOf(keys, waitingOf),
      'a key counts each of its waiting and pending calls': keys.every(
        (calls) => calls.count >= Math.max(1, waitingOf(calls) + pendingOf(calls)),
      ),
      'a key lists only the replicas with its pending calls': keys.every(({ sent }) =>
        sent.values().every(({ pending }) => pending.size > 0),
      ),
      'each ungrouped call knows its index': this.#ungrouped.every(({ index }, at) => index === at),
    };
  }

  static of(node: ActorNode, service: string): KeyOrder {
    const known = orders.get(node)?.get(service);
    if (known) return known;
    const order = new KeyOrder(node);
    orders.set(node, (orders.get(node) ?? new Map<string, KeyOrder>()).set(service, order));
    return order;
  }

  add(call: KeyedCall, key: string, replicas: readonly Ref[]): void {
    if (!areSame(replicas, this.#replicas)) this.groupAll();
    this.#replicas = replicas;
    if (this.keys.size > 0 && this.keys.has(key)) call.group();
    else call.index = this.#ungrouped.push(call) - 1;
  }

  /** Removes an ungrouped call. */
  remove({ index }: KeyedCall): void {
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

  /**
   * The question names the method that waits, because it must not wait for the slots of other
   * methods. A call that holds such a slot may be waiting for it.
   */
  question({ id, nodeId, uid, number }: Ref, method: string): Question {
    const name = `${id} ${method}`;
    const open = this.#questions.get(name);
    if (open) return open;
    const { host, ports, refHost } = this.node;
    const question: Question = { lastSend: this.sequence, keys: new Set() };
    this.#questions.set(name, question);
    let timer: Timer = null;
    const wake = () => {
      for (const calls of question.keys ?? []) wakeOldest(calls);
    };
    const watch = () => {
      if (host.isSuspect(nodeId)) wake();
      timer = ports.clock.setTimeout(watch, SERVICES.suspicionPollMs);
    };
    watch();
    const peer = refHost.associationTo(nodeId, uid);
    peer.callSystem(['calls.started', number, method], FIXED.maxTimerMs, (unrelated) => {
      ports.clock.clearTimeout(timer);
      if (Array.isArray(unrelated)) this.unrelated.set(method, unrelated);
      // Calls that came back just before the answer must first notice that, in their microtasks.
      ports.clock.afterPoll(() => {
        this.#questions.delete(name);
        wake();
        question.keys = null;
      });
    });
    return question;
  }
}

function areSame(some: readonly Ref[], others: readonly Ref[]): boolean {
  if (some === others) return true;
  return some.length === others.length && some.every((ref, at) => ref.equals(others[at]));
}

/** One call with a key, from its first choice of a replica until `end`. */
export class KeyedCall {
  /** A call that was made earlier has a lower position. */
  readonly position: number;
  /** Its index among the ungrouped calls. */
  index = 0;
  /** Set while the call is among the waiting ones. */
  wake: (() => void) | undefined;
  readonly #order: KeyOrder;
  readonly #key: string;
  readonly #method: string;
  /** Undefined while the call is ungrouped, in which case it never waits. */
  #calls: KeyCalls | undefined;
  /** The replica of the last attempt, and the calls among which it counts while it is pending. */
  #replica: Ref | undefined;
  #sent: SentCalls | undefined;

  constructor(order: KeyOrder, key: string, method: string, replicas: readonly Ref[]) {
    order.sequence += 1;
    this.position = order.sequence;
    this.#order = order;
    this.#key = key;
    this.#method = method;
    order.add(this, key, replicas);
  }

  /** Adds the call to the `KeyCalls` of its key. */
  group(): void {
    const { keys } = this.#order;
    this.#calls = keys.get(this.#key) ?? { count: 0, sent: new Set(), waiting: new Map() };
    this.#calls.count += 1;
    keys.set(this.#key, this.#calls);
    if (this.#replica) this.sendTo(this.#replica);
  }

  mustWait(replica: Ref): boolean {
    const calls = this.#calls;
    if (!calls) return false;
    const follows = (method: string) =>
      (calls.waiting.get(method)?.[0]?.position ?? Infinity) < this.position;
    if (follows(this.#method)) return true;
    for (const sent of calls.sent) {
      const question = sent.replica.equals(replica) ? undefined : this.#openQuestion(sent);
      if (question?.keys?.add(calls)) return true;
    }
    // A call of an unrelated method may wait for a slot whose holder awaits this call.
    const unrelated = this.#order.unrelated.get(this.#method);
    return [...calls.waiting.keys()].some((each) => follows(each) && !unrelated?.includes(each));
  }

  /** Undefined if the calls are later ones, have started, or are on a node that may be frozen. */
  #openQuestion({ lastSend, pending, questions, replica }: SentCalls): Question | undefined {
    const [oldest] = pending;
    if (!oldest || oldest.position > this.position) return undefined;
    if (this.#order.node.host.isSuspect(replica.nodeId)) return undefined;
    const asked = questions.get(this.#method);
    if (asked?.keys === null && asked.lastSend >= lastSend) return undefined;
    const question = this.#order.question(replica, this.#method);
    questions.set(this.#method, question);
    return question;
  }

  /**
   * Resolves once the call may be sent, to the replica that `choose` returns then.
   *
   * @throws AskError, OverloadedError
   */
  async wait(choose: () => Ref, deadline: number, signal: AbortSignal | null): Promise<Ref> {
    const { limits, ports } = this.#order.node;
    if (this.#order.waitingCount >= limits.maxPendingAsks)
      throw new OverloadedError(choose().nodeId, 'asks');
    const waiting = this.#calls?.waiting.get(this.#method) ?? [];
    this.#calls?.waiting.set(this.#method, waiting);
    waiting.splice(waiting.findLastIndex(({ position }) => position < this.position) + 1, 0, this);
    this.#order.waitingCount += 1;
    this.wake = () => {};
    for (;;) {
      const replica = choose();
      const leftMs = deadline - ports.clock.now();
      if (leftMs <= 0) throw new AskError(replica.id, 'timeout', 'no');
      if (signal?.aborted)
        throw new AskError(replica.id, 'cancelled', 'no', { cause: signal.reason });
      if (!this.mustWait(replica)) return replica;
      const woken = new Promise<void>((resolve) => {
        this.wake = resolve;
      });
      const timer = ports.clock.setTimeout(this.wake, leftMs);
      const detach = signal && onAbort(signal, this.wake);
      await woken;
      ports.clock.clearTimeout(timer);
      detach?.();
    }
  }

  sendTo(replica: Ref): void {
    const calls = this.#calls;
    this.#replica = replica;
    if (!calls) return;
    const known = [...calls.sent].find((sent) => sent.replica.equals(replica));
    this.#sent = known ?? { replica, pending: new Set(), lastSend: 0, questions: new Map() };
    this.#order.sequence += 1;
    this.#sent.lastSend = this.#order.sequence;
    this.#sent.pending.add(this);
    calls.sent.add(this.#sent);
    this.#stopWaiting(calls);
  }

  /** Notes that the replica has refused the call, which goes to another one. */
  refused(): void {
    this.#order.groupAll();
    this.#endAttempt();
  }

  end(): void {
    const calls = this.#calls;
    if (!calls) return this.#order.remove(this);
    this.#endAttempt();
    this.#stopWaiting(calls);
    calls.count -= 1;
    if (calls.count === 0) this.#order.keys.delete(this.#key);
  }

  #endAttempt(): void {
    if (!this.#sent) return;
    this.#sent.pending.delete(this);
    if (this.#sent.pending.size === 0) this.#calls?.sent.delete(this.#sent);
    this.#sent = undefined;
    if (this.#calls) wakeOldest(this.#calls);
  }

  #stopWaiting(calls: KeyCalls): void {
    const waiting = calls.waiting.get(this.#method);
    if (!this.wake || !waiting) return;
    waiting.splice(waiting.indexOf(this), 1);
    this.#order.waitingCount -= 1;
    this.wake = undefined;
    wakeOldest(calls);
  }
}
