import { Deadlines } from '../../actors/association/deadlines.ts';
import { Listeners } from '../../actors/association/listeners.ts';
import { PendingAsks, Rounds, type Waiting } from '../../actors/association/pending-asks.ts';
import type { OpenWork } from '../../actors/stop/work-source.ts';
import { SelfRequestError } from '../../errors/handlers.ts';
import {
  EnvelopeExpiredError,
  InvalidShardingOptionError,
  NoShardSubscriberError,
  RequestCancelledError,
  RequestTimeoutError,
  type ShardingError,
  ShardOverloadedError,
  TransportClosedError,
} from '../../errors/sharding.ts';
import { isError } from '../../errors/short-text.ts';
import { preview } from '../../errors.ts';
import { SHARDING } from '../../limits/sharding.ts';
import { FIXED } from '../../limits.ts';
import type { Clock } from '../../ports.ts';
import { errorLine } from '../../redaction/error-redactor.ts';
import { onAbort } from '../../support/on-abort.ts';
import { warnProcess } from '../../system/output.ts';
import type { Envelope } from '../envelope/envelope.ts';
import { readFailure, type WireFailure } from '../envelope/failure.ts';
import { KEY_HEADER } from '../envelope/headers.ts';
import type { Call } from './call.ts';
import type { CarriedAnswer, Carrier, RequestFrame } from './carrier.ts';
import { checkSignal } from './options.ts';
import { markSendError, markSendErrors } from './send-errors.ts';
import type { NotifyFailure, RequestOptions } from './transport.ts';

interface PendingRequest extends Waiting {
  readonly shard: number;
  readonly timeoutMs: number;
  /**
   * Extra wait after the TTL, to learn whether a handler had started. 0 if the timeout ends first.
   */
  readonly expiryGraceMs: number;
  readonly resolve: (data: Uint8Array) => void;
  readonly reject: (error: Error) => void;
}

/** The sending half of a transport, with the table of requests without an answer. */
export class Requester {
  readonly notifyFailures = new Listeners<NotifyFailure>();
  readonly #carrier: Carrier;
  readonly #clock: Clock;
  readonly #maxPending: number;
  readonly #pending = new PendingAsks<PendingRequest>(new Rounds());
  readonly #deadlines: Deadlines;
  lateAnswers = 0;
  #isClosed = false;
  #hasWarned = false;
  #onSettled: () => void = () => {};

  constructor(carrier: Carrier, clock: Clock, maxPending: number) {
    this.#carrier = carrier;
    this.#clock = clock;
    this.#maxPending = maxPending;
    this.#deadlines = new Deadlines(clock, (now) => this.#expire(now), carrier.line);
  }

  get pending(): number {
    return this.#pending.size;
  }

  openWork(): readonly OpenWork[] {
    return this.#pending.all().map((exchange) => () => this.#pending.get(exchange) !== undefined);
  }

  /** `ownContext` belongs to the handler making the request, if this transport runs the handler. */
  request(envelope: Envelope, options: RequestOptions, ownContext?: Call): Promise<Uint8Array> {
    return new Promise((resolve, reject: (error: Error) => void) => {
      try {
        checkSignal(options.signal);
        const waitingKeys = ownContext?.keysWaiting ?? [];
        const key = envelope.getHeader(KEY_HEADER);
        // The request would deadlock. This is only checked if handler and request share a
        // transport: on another transport, the same key may mean something else.
        if (key !== undefined && waitingKeys.includes(key)) throw new SelfRequestError();
        const limited = limitedByHandler(envelope.shard, options);
        this.#request(envelope, limited, waitingKeys, resolve, reject);
      } catch (error) {
        reject(markSendError(isError(error) ? error : new Error(String(error))));
      }
    });
  }

  notify(envelope: Envelope): void {
    markSendErrors(() => {
      const stamped = envelope.stamped(this.#clock);
      const refusal = this.#carrier.send(frameOf(stamped, this.#remainingTtlMs(stamped), 0, 0, []));
      if (refusal) throw refusal;
    });
  }

  answered(exchange: number, answer: CarriedAnswer): void {
    if (exchange === 0) return this.#notifyFailed(answer);
    const pending = this.#take(exchange);
    if (pending === undefined) {
      this.lateAnswers += 1;
      return;
    }
    if ('data' in answer) return pending.resolve(answer.data);
    const { shard, timeoutMs, expiryGraceMs, deadline } = pending;
    let failure = readFailure(answer.failure);
    // A closing transport ends its own subscriptions. The error must name the close.
    if (this.#isClosed && failure instanceof NoShardSubscriberError)
      failure = new TransportClosedError();
    // The remote node may notice the timeout first. The error class must not depend on this race.
    const isTimeout =
      deadline - expiryGraceMs <= this.#clock.now() &&
      (failure instanceof RequestTimeoutError ||
        (failure instanceof EnvelopeExpiredError && expiryGraceMs === 0));
    pending.reject(markSendError(isTimeout ? new RequestTimeoutError(shard, timeoutMs) : failure));
  }

  /**
   * Rejects all pending requests, or those of a shard, because the carrier has lost its connection.
   * It sends no cancellations, since they could not reach the handlers.
   */
  carrierLost(failure: WireFailure, shard?: number): void {
    const lost = this.#pending.all((pending) => shard === undefined || pending.shard === shard);
    for (const exchange of lost) this.#take(exchange)?.reject(markSendError(readFailure(failure)));
    // An idle timer would keep the process alive.
    if (shard === undefined) this.#deadlines.rest();
    // With no pending request, the lost message was a notify, whose type the carrier does not know.
    else if (lost.length === 0) this.#notifyFailed({ failure, about: { shard, type: '' } });
  }

  /** Refuses new requests, and calls `settled` each time a pending request ends. */
  close(settled: () => void): void {
    this.#isClosed = true;
    this.#onSettled = settled;
  }

  /** Rejects all pending requests. */
  abort(): void {
    this.#onSettled = () => {};
    for (const exchange of this.#pending.all()) {
      this.#giveUp(exchange, () => new TransportClosedError('maybe'));
    }
    this.#deadlines.stop();
  }

  #request(
    unstamped: Envelope,
    { timeoutMs: requestedMs, signal, within }: RequestOptions,
    waitingKeys: readonly string[],
    resolve: (data: Uint8Array) => void,
    reject: (error: Error) => void,
  ): void {
    const envelope = unstamped.stamped(this.#clock);
    const { shard } = envelope;
    const ttlMs = this.#remainingTtlMs(envelope);
    const timeoutMs = effectiveTimeoutMs(requestedMs, ttlMs);
    // If the TTL ends before the timeout, wait a little longer for the reply. Only the receiver
    // knows whether a handler had begun before the TTL ended.
    const spareMs = (requestedMs ?? Number.POSITIVE_INFINITY) - ttlMs;
    const expiryGraceMs = timeoutMs === ttlMs ? Math.min(SHARDING.expiryNewsMs, spareMs) : 0;
    if (signal?.aborted) throw new RequestCancelledError(shard, 'no', { cause: signal.reason });
    if (this.#pending.size >= this.#maxPending) throw new ShardOverloadedError(shard, 'requests');
    const deadline = this.#clock.now() + timeoutMs + expiryGraceMs;
    const pending: PendingRequest = {
      shard,
      timeoutMs,
      expiryGraceMs,
      deadline,
      resolve,
      reject,
      detach: null,
    };
    const exchange = this.#pending.add(pending);
    const refusal = this.#carrier.send(frameOf(envelope, ttlMs, exchange, timeoutMs, waitingKeys));
    if (refusal) {
      this.#take(exchange);
      throw refusal;
    }
    this.#deadlines.expect(deadline);
    const detachOwn = signal && this.#cancelOn(signal, exchange);
    const detachHandler = within && this.#cancelOn(within.signal, exchange);
    if (detachOwn || detachHandler) {
      pending.detach = () => {
        detachOwn?.();
        detachHandler?.();
      };
    }
  }

  #cancelOn(signal: AbortSignal, exchange: number): () => void {
    const cancelled = ({ shard }: PendingRequest) =>
      new RequestCancelledError(shard, 'maybe', { cause: signal.reason });
    return onAbort(signal, () => this.#giveUp(exchange, cancelled));
  }

  /** Checks an envelope before sending, and returns the rest of its TTL. */
  #remainingTtlMs(envelope: Envelope): number {
    if (this.#isClosed) throw new TransportClosedError();
    envelope.validate();
    if (envelope.ttlMs === 0) return 0;
    const ttlMs = envelope.ttl();
    // An envelope at the very end of its TTL is valid, but leaves no time for a handler.
    if (ttlMs === 0) throw new EnvelopeExpiredError(envelope.shard);
    return ttlMs;
  }

  /** Cancels the request at the remote side, since its caller has given up. */
  #giveUp(exchange: number, errorOf: (pending: PendingRequest) => Error): void {
    const pending = this.#take(exchange);
    if (pending === undefined) return;
    this.#carrier.cancel(exchange, pending.shard);
    pending.reject(markSendError(errorOf(pending)));
  }

  #take(exchange: number): PendingRequest | undefined {
    const pending = this.#pending.take(exchange);
    if (pending && this.#isClosed) this.#onSettled();
    return pending;
  }

  #expire(now: number): number {
    const { asks, earliest } = this.#pending.due(now);
    for (const exchange of asks) {
      const isHeld = this.#carrier.isHeld?.(exchange);
      this.#giveUp(exchange, ({ shard, timeoutMs }) =>
        isHeld ? new NoShardSubscriberError(shard) : new RequestTimeoutError(shard, timeoutMs),
      );
    }
    return earliest;
  }

  #notifyFailed(answer: CarriedAnswer): void {
    if ('data' in answer || !answer.about) return;
    const { shard, type } = answer.about;
    const error = readFailure(answer.failure);
    if (this.notifyFailures.size === 0) this.#warnOfNotify(type, error);
    this.notifyFailures.notify({ shard, type, error });
  }

  /** Warns only once, since a service may lose thousands of notifies for the same reason. */
  #warnOfNotify(type: string, error: ShardingError): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const text = `the notify ${preview(type)} failed: ${errorLine(error.message)}. Subscribe to \`failures$\` of a client to see all failures`;
    warnProcess(text, 'CHARTMESH_NOTIFY_FAILED');
  }
}

function frameOf(
  { shard, type, data, headers, createdAtMs }: Envelope,
  ttlMs: number,
  exchange: number,
  timeoutMs: number,
  waitingKeys: readonly string[],
): RequestFrame {
  const extras =
    createdAtMs > 0 || waitingKeys.length > 0 ? { createdAtMs, waitingKeys } : undefined;
  return { exchange, shard, type, data, headers, ttlMs, timeoutMs, extras };
}

function effectiveTimeoutMs(requestedMs: number | undefined, ttlMs: number): number {
  const timeoutMs = requestedMs ?? (ttlMs > 0 ? ttlMs : SHARDING.requestTimeoutMs);
  if (typeof timeoutMs !== 'number' || !(timeoutMs > 0)) {
    throw new InvalidShardingOptionError('timeoutMs must be a positive number of ms', requestedMs);
  }
  return Math.min(timeoutMs, ttlMs > 0 ? ttlMs : FIXED.maxTimerMs, FIXED.maxTimerMs);
}

/**
 * Limits a request to the remaining time of its handler.
 *
 * @throws RequestCancelledError when the handler has ended, InvalidShardingOptionError
 */
function limitedByHandler(shard: number, options: RequestOptions): RequestOptions {
  const { within, timeoutMs, signal } = options;
  if (within === undefined) return options;
  if (typeof within?.remainingMs !== 'function') {
    const text = '`within` must be the context of a handler, which is its second argument';
    throw new InvalidShardingOptionError(text);
  }
  const leftMs = within.remainingMs();
  if (within.signal.aborted || leftMs <= 0) {
    throw new RequestCancelledError(shard, 'no', { cause: within.signal.reason });
  }
  return { timeoutMs: Math.min(timeoutMs ?? leftMs, leftMs), signal, within };
}
