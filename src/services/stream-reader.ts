/**
 * The caller's end of a stream. It makes the ask, checks and confirms items, and times each wait.
 */
import type { ActorNode } from '../actors/actor-node.ts';
import type { AskOptions, Association } from '../actors/association/association.ts';
import { usableSignal } from '../actors/association/deadlines.ts';
import type { Ref } from '../actors/refs/ref.ts';
import type { ItemReceiver } from '../actors/streams/streams.ts';
import type { KeptMessage } from '../codec/kept-message.ts';
import { AskError, type AskReason } from '../errors/actors.ts';
import { SERVICES } from '../limits/services.ts';
import { isExpiring } from '../load/overload.ts';
import type { Timer } from '../ports.ts';
import { onAbort } from '../support/on-abort.ts';
import { namedError } from './call-errors.ts';
import { isEndless, readReply, writeStreamRequest } from './protocol.ts';
import { StreamItems } from './stream-items.ts';

/** Why this end has cancelled the ask. */
type Ending = Extract<AskReason, 'cancelled' | 'timeout' | 'node_down' | 'stopped'>;

/** A replica that obeys the window never sends this many items that are not read. */
const MAX_UNREAD = (2 * SERVICES.streamWindowBytes) / SERVICES.minItemBytes;

export class StreamReader implements ItemReceiver {
  readonly items = new StreamItems();
  /** Whether the caller has left without having waited in vain, which shows no fault. */
  hasLeft = false;
  /** Called at the first item of a subscription, which never ends with a success. */
  onSubscribed: (() => void) | undefined;
  /** The wait for each item. An attempt gets only what remains of the wait for the first one. */
  timeoutMs = 0;
  /** `service.method` */
  readonly #name: () => string;
  readonly #controller = new AbortController();
  /** The counts of items at which the replica expects a confirmation, in rising order. */
  #marks: number[] = [];
  /** Set while an ask is pending. */
  #open: { node: ActorNode; from: Association; token: number; request: KeptMessage } | undefined;
  #replica: Ref | undefined;
  #signal: AbortSignal | null = null;
  #received = 0;
  #confirmed = 0;
  #ending: Ending | undefined;
  #isCancelled = false;
  #waitingSince = 0;
  #timer: Timer = null;

  constructor(name: () => string) {
    this.#name = name;
  }

  get hasReceived(): boolean {
    return this.#received > 0;
  }

  /**
   * Makes one attempt of the call, and resolves once all its items have arrived. It throws if the
   * call cannot be sent.
   */
  ask(
    node: ActorNode,
    replica: Ref,
    request: KeptMessage<readonly unknown[]>,
    options: AskOptions & { readonly timeoutMs: number },
    trace: string | undefined,
  ): Promise<void> {
    this.#replica = replica;
    const signal = usableSignal(options.signal);
    this.#signal = signal;
    const from = node.refHost.associationTo(replica.nodeId, replica.uid);
    const token = node.streams.addReceiver(from, this);
    this.#open = { node, from, token, request };
    const detach = signal && onAbort(signal, () => this.cancel(signal.reason));
    const close = (): void => {
      detach?.();
      node.streams.remove('receivers', from, token);
      node.ports.clock.clearTimeout(this.#timer);
      this.#timer = null;
      this.#open = undefined;
    };
    const failed = (given: unknown): never => {
      const error = given instanceof AskError ? this.#errorOf(given) : given;
      close();
      throw error;
    };
    const read = async (answer: Promise<unknown>): Promise<void> => {
      try {
        const reply = await answer;
        // The reply decides. `gone` may follow it at once, in answer to a late confirmation.
        this.#ending = this.#isCancelled ? 'cancelled' : undefined;
        // This throws the `ServiceError` with which the method may have ended.
        readReply(reply);
        if (this.#ending) throw from.failure('cancelled', 'yes', replica.number, signal?.reason);
      } catch (error) {
        failed(error);
      }
      close();
    };
    try {
      request.value = writeStreamRequest(request.value, { token, timeoutMs: this.timeoutMs });
      const whole = { timeoutMs: Number.POSITIVE_INFINITY, signal: this.#controller.signal };
      if (this.items.isAwaited) this.#checkAfter(options.timeoutMs);
      return read(from.askOrThrow(replica.number, request, whole, trace));
    } catch (error) {
      return failed(error);
    }
  }

  read(by: object): Promise<IteratorResult<unknown, undefined>> {
    if (this.#signal?.aborted) this.cancel(this.#signal.reason);
    const wasAwaited = this.items.isAwaited;
    const result = this.items.read(by);
    if (!this.items.isAwaited) this.#confirmRead();
    else if (!wasAwaited) this.#beginWait();
    return result;
  }

  /**
   * Ends the call, and drops the unread items. A stream that was read to its end stays complete.
   */
  cancel(cause?: unknown): void {
    const { items } = this;
    const since = { readAt: this.#waitingSince, timeoutMs: this.timeoutMs };
    const now = this.#open?.node.ports.clock.now() ?? 0;
    if (!this.#ending) this.hasLeft = !(items.isAwaited && isExpiring(since, now));
    this.#isCancelled = true;
    this.#end('cancelled', cause);
    if (items.unreadCount === 0 || !this.#replica) return;
    items.dropUnread();
    if (this.#open) return;
    const error = new AskError(this.#replica.id, 'cancelled', 'yes', { cause });
    items.end({ error: namedError(error, this.#name(), this.#replica, { isStream: true }) });
  }

  item(index: unknown, value: unknown): void {
    if (this.#ending) return;
    if (index !== this.#received || this.items.unreadCount > MAX_UNREAD) return this.gone();
    this.#received += 1;
    // The call cannot move any more, and a subscription would hold the memory for its whole life.
    if (index === 0) this.#open?.request.release();
    if (index === 0 && isEndless(this.timeoutMs)) this.onSubscribed?.();
    this.items.add(value);
    if (this.items.isAwaited) this.#beginWait();
    this.#confirmRead();
  }

  mark(count: unknown, isLast: boolean): void {
    if (count !== this.#received && !(typeof count === 'number' && count < this.#received))
      return this.gone();
    if (isLast) {
      // The arrival of the last item suffices, so that a slow reader does not hold the replica.
      this.#marks = [];
      return this.#confirm(count);
    }
    if (count > (this.#marks.at(-1) ?? this.#confirmed)) this.#marks.push(count);
    this.#confirmRead();
  }

  gone(): void {
    this.#end('node_down');
  }

  stopping(): void {
    if (isEndless(this.timeoutMs)) this.cutOff();
  }

  cutOff(): void {
    this.#end('stopped');
  }

  repeat(): void {
    this.#confirm(this.#confirmed);
  }

  #confirmRead(): void {
    const { readCount } = this.items;
    if (this.#marks.length === 0 || (this.#marks[0] ?? 0) > readCount) return;
    this.#marks = this.#marks.filter((mark) => mark > readCount);
    this.#confirm(readCount);
  }

  #confirm(count: number): void {
    this.#confirmed = count;
    const open = this.#open;
    open?.node.retryQueue.sendToSystem(open.from, ['stream.more', open.token, count]);
  }

  #end(ending: Ending, cause?: unknown): void {
    this.#ending ??= ending;
    if (!this.items.hasEnded) this.#controller.abort(cause);
  }

  /** The ask knows only that it was cancelled, and nothing of the items. */
  #errorOf(error: AskError): AskError {
    const reason = error.reason === 'cancelled' ? (this.#ending ?? error.reason) : error.reason;
    const delivered = this.hasReceived ? 'yes' : error.delivered;
    if (reason === error.reason && delivered === error.delivered) return error;
    const missingLink = reason === 'timeout' && this.#open?.node.missingLink(this.#open.from);
    const cause = reason === error.reason ? error.cause : missingLink || undefined;
    return new AskError(error.target, reason, delivered, { cause });
  }

  #beginWait(): void {
    if (!this.#open) return;
    this.#waitingSince = this.#open.node.ports.clock.now();
    if (this.#timer === null) this.#checkAfter(this.timeoutMs);
  }

  /** One timer serves many waits, because a timer for each would double the cost of an item. */
  #checkAfter(delayMs: number): void {
    const open = this.#open;
    if (!open || isEndless(this.timeoutMs)) return;
    const { clock } = open.node.ports;
    const check = () => {
      if (this.#open !== open) return;
      this.#timer = null;
      if (!this.items.isAwaited) return;
      const leftMs = this.#waitingSince + this.timeoutMs - clock.now();
      if (leftMs > 0) this.#checkAfter(leftMs);
      else this.#end('timeout');
    };
    // If this process was paused, an item may still be in the socket.
    this.#timer = clock.setTimeout(() => clock.afterPoll(check), delayMs);
  }
}
