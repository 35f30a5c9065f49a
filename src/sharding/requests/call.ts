import type { Deadlines } from '../../actors/association/deadlines.ts';
import { isThenable } from '../../codec/realm.ts';
import { HandlerTimeoutError } from '../../errors/handlers.ts';
import {
  EnvelopeExpiredError,
  RequestCancelledError,
  RequestTimeoutError,
  type ShardingError,
} from '../../errors/sharding.ts';
import { SHARDING } from '../../limits/sharding.ts';
import type { Clock, Work } from '../../ports.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import { answerBytes } from '../envelope/bytes.ts';
import type { Envelope } from '../envelope/envelope.ts';
import { failed, type Reply, type RequestFrame } from './carrier.ts';
import { handlerFailure } from './send-errors.ts';
import type { ShardSubscription } from './shard-subscription.ts';
import type { Slots, Worker } from './slots.ts';
import type { HandlerContext, RequestOutcome, ServerHandler } from './transport.ts';

const NO_KEYS: readonly string[] = [];
/** Bounds deadlock detection. A longer cycle of serial keys is not detected, and times out. */
const MAX_WAITING_KEYS = 32;

export type ReportOutcome = (outcome: RequestOutcome) => void;

/** The responder, as its calls see it. */
export interface CallHost {
  readonly clock: Clock;
  readonly slots: Slots<Call>;
  /** Wakes a call with `expire` at its deadline. */
  readonly deadlines: Deadlines;
  readonly handlerTimeoutMs: number;
  readonly report: ReportOutcome | null;
  /** The call has left the queue before its handler started. */
  removed(call: Call): void;
  /** The handler has returned, or its promise has settled. */
  ended(call: Call): void;
}

/**
 * One received request and the run of its handler: queued, then running, then finished. The reply,
 * such as a timeout error, may be sent while the handler still runs, since nothing can abort it.
 */
export class Call implements Worker, HandlerContext {
  readonly shard: number;
  readonly isNotify: boolean;
  /**
   * The keys with the option `serial` whose handlers wait, directly or indirectly, for the answer
   * to this request. A request to one of them would deadlock.
   */
  readonly #waitingKeys: readonly string[];
  /** The serial key that the handler holds. */
  heldKey: string | null = null;
  /** The subscription through which the request arrived. */
  readonly subscription: ShardSubscription | null;
  /** The tracing state of the request, or null if it is not traced. */
  work: Work | null = null;
  /** True once the handler has returned, or its promise has settled. */
  isFinished = false;
  /** Whether the call has been queued for a slot, or behind its serial key. */
  hasWaited = false;
  readonly #envelope: Envelope;
  readonly #frame: RequestFrame;
  readonly #handler: ServerHandler;
  readonly #reply: Reply;
  readonly #host: CallHost;
  readonly #receivedAt: number;
  /** When the requester stops waiting, or the TTL of the message is over. */
  readonly #expiresAt: number;
  /** The handler's timeout, set when it starts. */
  #timeoutMs = 0;
  #deadline: number;
  #hasStarted = false;
  /** True during the synchronous part of the handler, the only time at which it may be parked. */
  #isInSyncPart = true;
  #isAnswered = false;
  /** Requests made by the handler, without an answer yet. */
  #openRequests = 0;
  /** True while the handler is queued behind its serial key, and holds no slot. */
  #isParked = false;
  #resumeHandler: (() => void) | null = null;
  #controller: AbortController | null = null;
  #abortedBy: Error | null = null;

  constructor(
    frame: RequestFrame,
    envelope: Envelope,
    handler: ServerHandler,
    reply: Reply,
    host: CallHost,
    subscription: ShardSubscription | null,
  ) {
    this.subscription = subscription;
    this.#waitingKeys = frame.extras?.waitingKeys ?? NO_KEYS;
    this.shard = frame.shard;
    this.isNotify = frame.exchange === 0;
    this.#frame = frame;
    this.#envelope = envelope;
    this.#handler = handler;
    this.#reply = reply;
    this.#host = host;
    const limitMs = Math.min(frame.ttlMs || Infinity, frame.timeoutMs || Infinity);
    this.#receivedAt = host.clock.now();
    this.#expiresAt = this.#receivedAt + limitMs;
    this.#deadline = this.#expiresAt;
  }

  /** When `expire` must be called. Infinity if no timer is needed. */
  get deadline(): number {
    return this.#abortedBy === null ? this.#deadline : Number.POSITIVE_INFINITY;
  }

  get bytes(): number {
    return this.#envelope.data.length;
  }

  isFor(shard: number, handler: ServerHandler): boolean {
    return this.shard === shard && this.#handler === handler;
  }

  isRunBy(host: CallHost): boolean {
    return this.#host === host && !this.isFinished;
  }

  /**
   * The serial keys that would be blocked by a request of this handler: its own key, and those of
   * the earlier requests in the chain. A very long chain is cut to its most recent keys.
   */
  get keysWaiting(): readonly string[] {
    if (this.heldKey === null) return this.#waitingKeys;
    const keys = [this.heldKey];
    let { length } = this.heldKey;
    for (const key of this.#waitingKeys) {
      length += key.length;
      if (keys.length === MAX_WAITING_KEYS || length > SHARDING.maxHeaderBytes) break;
      keys.push(key);
    }
    return keys;
  }

  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.#abortedBy) this.#controller.abort(this.#abortedBy);
    }
    return this.#controller.signal;
  }

  remainingMs(): number {
    if (this.#abortedBy !== null) return 0;
    return Math.max(0, this.#deadline - this.#host.clock.now());
  }

  /** Lends the slot to another call until a request made by the handler has settled. */
  lendSlotDuring<T>(request: Promise<T>): Promise<T> {
    if (this.isFinished || this.#isParked) return request;
    this.#openRequests += 1;
    if (this.#openRequests === 1) this.#host.slots.lend(this);
    return request.finally(() => {
      this.#openRequests -= 1;
      if (this.#openRequests === 0 && !this.isFinished) this.#host.slots.reclaim(this);
    });
  }

  /**
   * Releases the slot while the handler is queued behind its serial key, since earlier calls may
   * need the slot. `enqueue` calls `reacquire` when the key is free; that resolves once the handler
   * has a slot again.
   */
  parkUntilTurn<T>(enqueue: (reacquire: () => Promise<void>) => Promise<T>): Promise<T> {
    this.hasWaited = true;
    if (this.isFinished || this.#isParked || this.#openRequests > 0 || !this.#isInSyncPart) {
      return this.#lendUntilTurn(enqueue);
    }
    this.#isParked = true;
    // The handler's timeout starts only when its key is free.
    this.#deadline = this.#expiresAt;
    this.#host.slots.park(this);
    const reacquire = () =>
      new Promise<void>((resolve) => {
        if (!this.#isParked) return resolve();
        this.#resumeHandler = resolve;
        this.#host.slots.resume(this);
      });
    return enqueue(reacquire).catch((error: unknown) => {
      this.#unpark();
      throw error;
    });
  }

  /**
   * Like `parkUntilTurn`, for a handler that may have done some work already. It continues as soon
   * as its key is free, and counts as started if the call is cancelled.
   */
  #lendUntilTurn<T>(enqueue: (reacquire: () => Promise<void>) => Promise<T>): Promise<T> {
    let signalTurn = () => {};
    const turn = this.lendSlotDuring(
      new Promise<void>((resolve) => {
        signalTurn = resolve;
      }),
    );
    const reacquire = () => {
      signalTurn();
      return turn;
    };
    return enqueue(reacquire).finally(signalTurn);
  }

  /** Gives a parked handler its slot back when it no longer waits for its key. */
  #unpark(): void {
    if (!this.#isParked) return;
    this.#isParked = false;
    this.#host.slots.unpark(this);
    this.#resumeHandler?.();
    if (this.isFinished) return;
    this.#setDeadline(this.#host.clock.now());
    this.#host.deadlines.expect(this.deadline);
  }

  resumed(): void {
    const now = this.#host.clock.now();
    this.#isParked = false;
    this.#setDeadline(now);
    if (now > this.#expiresAt) this.abandon(new EnvelopeExpiredError(this.shard));
    else this.#host.deadlines.expect(this.#deadline);
    this.#resumeHandler?.();
  }

  start(hasWaited: boolean): void {
    this.#hasStarted = true;
    this.hasWaited = hasWaited;
    if (this.subscription) this.subscription.running += 1;
    // Reading the clock costs as much as the remaining steps here, and most calls start on arrival.
    const now = hasWaited ? this.#host.clock.now() : this.#receivedAt;
    // The timer for the expiry may be late.
    if (now > this.#expiresAt) {
      this.fail(new EnvelopeExpiredError(this.shard));
      return this.#finish();
    }
    this.#setDeadline(now);
    let result: ReturnType<ServerHandler>;
    try {
      // A request may be started by the end of another, or together with others that were held.
      result = runWithoutContext(() => this.#handler(this.#envelope, this));
      this.#isInSyncPart = false;
      if (isThenable(result)) return this.#awaitResult(result);
    } catch (error) {
      return this.#threw(error);
    }
    this.#returned(result);
  }

  #setDeadline(now: number): void {
    this.#timeoutMs = Math.min(this.#expiresAt - now, this.#host.handlerTimeoutMs);
    this.#deadline = now + this.#timeoutMs;
  }

  /** Called when the deadline has passed. */
  expire(): void {
    const { shard } = this;
    if (!this.#hasStarted || this.#isParked) return this.abandon(new EnvelopeExpiredError(shard));
    const error = new HandlerTimeoutError(shard, this.#timeoutMs);
    this.#abort(error);
    if (this.#timeoutMs === this.#host.handlerTimeoutMs || this.isNotify) return this.fail(error);
    if (this.#isAnswered) return;
    this.#settle(error);
    const { ttlMs, timeoutMs } = this.#frame;
    // If the requester's timeout came first, the requester reports it itself.
    if (ttlMs === 0 || ttlMs > timeoutMs) return;
    this.#reply(failed(this.#frame, new RequestTimeoutError(shard, this.#timeoutMs)));
  }

  /** Called when the requester stops waiting for the answer. */
  cancel(): void {
    if (this.#isAnswered) return;
    const hasBegun = this.#hasStarted && !this.#isParked;
    const error = new RequestCancelledError(this.shard, hasBegun ? 'yes' : 'no');
    this.#settle(error);
    this.abandon(error);
  }

  /** Ends the call with this error, even if the handler continues. */
  abandon(error: ShardingError): void {
    if (this.#hasStarted) this.#abort(error);
    else this.#host.removed(this);
    this.fail(error);
  }

  fail(error: ShardingError): void {
    if (this.#isAnswered) return;
    this.#settle(error);
    this.#reply(failed(this.#frame, error));
  }

  #awaitResult(result: PromiseLike<unknown>): void {
    this.#host.deadlines.expect(this.#deadline);
    // `Promise.resolve` guards against a thenable that calls back at once or twice, or throws.
    Promise.resolve(result).then(
      (value) => this.#returned(value),
      (error: unknown) => this.#threw(error),
    );
  }

  #returned(value: unknown): void {
    if (this.#isAnswered) return this.#finish();
    let data: Uint8Array;
    try {
      data = answerBytes(value);
    } catch (error) {
      return this.#threw(error);
    }
    this.#settle();
    if (!this.isNotify) this.#reply({ data });
    this.#finish();
  }

  /** Marks the call as answered and reports the outcome. */
  #settle(error?: ShardingError): void {
    this.#isAnswered = true;
    const { shard, isNotify } = this;
    const { clock, report } = this.#host;
    if (report === null) return;
    const tookMs = clock.now() - this.#receivedAt;
    report({ side: 'handled', shard, type: this.#frame.type, isNotify, tookMs, error });
  }

  #threw(error: unknown): void {
    this.fail(handlerFailure(this.shard, error, 'yes'));
    this.#finish();
  }

  #finish(): void {
    this.isFinished = true;
    if (this.subscription) this.subscription.running -= 1;
    if (this.#openRequests > 0) this.#host.slots.reclaim(this);
    this.#unpark();
    this.#host.ended(this);
  }

  #abort(error: Error): void {
    if (this.#abortedBy) return;
    this.#abortedBy = error;
    const controller = this.#controller;
    if (controller) runWithoutContext(() => controller.abort(error));
  }
}
