/**
 * Keeps the order of this node's calls with one key while their replica stops. That replica still
 * runs its backlog, so a newer call must not go to the key's next replica before the earlier ones
 * have started or come back. It does not wait for their end, because a method may run for long.
 */
import { onAbort } from '../actors/association/on-abort.ts';
import type { Ref } from '../actors/refs/ref.ts';
import { AskError, OverloadedError } from '../errors/actors.ts';
import type { KeyCalls, KeyOrder, OrderedCall, SentCalls } from './key-order.ts';

/** One call with a key, from its first choice of a replica until `end`. */
export class KeyedCall implements OrderedCall {
  readonly position: number;
  index = 0;
  readonly #order: KeyOrder;
  readonly #key: string;
  readonly #methodGroup: string;
  /** Undefined while the call is ungrouped, in which case it never waits. */
  #calls: KeyCalls | undefined;
  /** The replica of the last attempt, and the calls among which it counts while it is pending. */
  #replica: Ref | undefined;
  #sent: SentCalls | undefined;
  /** Set while the call is among the waiting ones. */
  #wake: (() => void) | undefined;

  constructor(order: KeyOrder, key: string, methodGroup: string) {
    order.lastPosition += 1;
    this.position = order.lastPosition;
    this.#order = order;
    this.#key = key;
    this.#methodGroup = methodGroup;
    order.add(this, key, methodGroup);
  }

  group(): void {
    const { keys } = this.#order;
    this.#calls = keys.get(this.#key) ?? { count: 0, sent: new Set(), waiting: [] };
    this.#calls.count += 1;
    keys.set(this.#key, this.#calls);
    if (this.#replica) this.sendTo(this.#replica);
  }

  mustWait(replica: Ref): boolean {
    if (!this.#calls) return false;
    const { sent, waiting } = this.#calls;
    if (waiting[0] && waiting[0].position < this.position) return true;
    for (const each of sent) {
      if (each.replica.equals(replica) || !this.#mayOvertake(each)) continue;
      if (each.haveStarted === undefined) void this.#awaitStarts(each);
      return true;
    }
    return false;
  }

  /** Whether earlier calls may still wait on a replica that is leaving. */
  #mayOvertake(sent: SentCalls): boolean {
    const [oldest] = sent.pending;
    if (!oldest || oldest.position > this.position || sent.haveStarted) return false;
    return sent.hasRefused || this.#order.hasWithdrawn(sent);
  }

  async #awaitStarts(sent: SentCalls): Promise<void> {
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
    const waiting = this.#calls?.waiting ?? [];
    waiting.splice(waiting.findLastIndex(({ position }) => position < this.position) + 1, 0, this);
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

  wake(): void {
    this.#wake?.();
  }

  sendTo(replica: Ref): void {
    const calls = this.#calls;
    this.#replica = replica;
    if (!calls) return;
    const open = [...calls.sent].find((each) => each.replica.equals(replica) && !each.haveStarted);
    this.#sent = open ?? {
      replica,
      methodGroups: new Set(),
      pending: new Set(),
      hasRefused: false,
      haveStarted: undefined,
    };
    this.#sent.pending.add(this);
    this.#sent.methodGroups.add(this.#methodGroup);
    calls.sent.add(this.#sent);
    this.#stopWaiting(calls);
  }

  /** Notes that the replica has refused the call, which goes to another one. */
  refused(): void {
    this.#order.groupAll();
    if (this.#sent) this.#sent.hasRefused = true;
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
    this.#wakeOldest();
  }

  #stopWaiting({ waiting }: KeyCalls): void {
    if (!this.#wake) return;
    waiting.splice(waiting.indexOf(this), 1);
    this.#order.waitingCount -= 1;
    this.#wake = undefined;
    this.#wakeOldest();
  }

  #wakeOldest(): void {
    this.#calls?.waiting[0]?.wake();
  }
}
