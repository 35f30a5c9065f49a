/// <reference lib="esnext.disposable" preserve="true" />
/** The rules of all transports, on top of a carrier. The carrier only moves frames. */

import type { OpenWork } from '../../actors/stop/work-source.ts';
import { trackCall } from '../../errors/first-calls.ts';
import {
  InvalidShardingOptionError,
  ShardingError,
  TransportClosedError,
} from '../../errors/sharding.ts';
import { SHARDING } from '../../limits/sharding.ts';
import type { Clock } from '../../ports.ts';
import { doneWithin } from '../../support/timers.ts';
import { systemClock } from '../../system/clock.ts';
import { Envelope, type EnvelopeInit } from '../envelope/envelope.ts';
import { checkShard } from '../shards/hash.ts';
import { Call, type ReportOutcome } from './call.ts';
import type { Carrier } from './carrier.ts';
import { checkOptionNames, checkSignal, limitOption, safeListener, timeOption } from './options.ts';
import { Requester } from './requester.ts';
import { Responder } from './responder.ts';
import { markRejection, markSendErrors } from './send-errors.ts';
import { ShardSubscription } from './shard-subscription.ts';
import { traced, withTrace } from './traces.ts';
import type {
  CloseOptions,
  NotifyFailure,
  RequestOptions,
  RequestOutcome,
  ServerHandler,
  SubscribeOptions,
  Subscription,
  Transport,
  TransportLoad,
} from './transport.ts';

/** Options of every transport. */
export interface TransportOptions {
  /**
   * Maximum number of concurrent handlers. Default 100; `Infinity` means no limit.
   *
   * A handler counts until it returns, even after its timeout. It does not count while it waits for
   * a request that it has made with `within`, so handlers that call each other do not use up all
   * slots.
   */
  readonly maxConcurrentHandlers?: number | undefined;
  /**
   * Maximum concurrent handlers per shard. A shard that has reached this limit does not delay other
   * shards. Default: no limit.
   */
  readonly maxConcurrentPerShard?: number | undefined;
  /**
   * Maximum number of requests queued for a free handler or behind an earlier request of the same
   * key (`serial: true`). Further requests fail with `ShardOverloadedError`. Default 10,000.
   * Unless you set it, the messages of `notify` have a higher limit of their own, which is 50,000
   * with a memory or a NATS transport.
   *
   * All keys share this limit, so one busy key with `serial: true` can use it up. If handlers call
   * each other, keep it well below `maxPendingRequests`, and set `serial: true` on any
   * `actorHandler` whose actors are servers.
   */
  readonly maxWaitingRequests?: number | undefined;
  /** Maximum total payload of the queued requests. Default 64 MiB. */
  readonly maxWaitingBytes?: number | undefined;
  /** Maximum number of requests awaiting a reply, up to 65,000. Default 10,000. */
  readonly maxPendingRequests?: number | undefined;
  /** Timeout of a handler, in milliseconds. Default 30,000. */
  readonly handlerTimeoutMs?: number | undefined;
  /**
   * Gets the outcome of each request sent or handled by this transport, for logs and metrics.
   *
   * An outcome does not contain the request's data, though the message of an error may quote some.
   * Callers can send any `type`, so check it against your known types before you use it as a metric
   * label.
   */
  readonly onOutcome?: ((outcome: RequestOutcome) => void) | undefined;
  /** The clock for timeouts. Pass `node.clock` in a simulation. */
  readonly clock?: Clock | undefined;
}

export const TRANSPORT_OPTIONS: readonly string[] = [
  'maxConcurrentHandlers',
  'maxConcurrentPerShard',
  'maxWaitingRequests',
  'maxWaitingBytes',
  'maxPendingRequests',
  'handlerTimeoutMs',
  'onOutcome',
  'clock',
];

/** Stays below the number of slots in the table of pending requests. */
const MAX_PENDING = 65_000;

export class CarriedTransport implements Transport {
  readonly #carrier: Carrier;
  readonly #clock: Clock;
  readonly #requester: Requester;
  readonly #responder: Responder;
  readonly #report: ReportOutcome | null;
  readonly #subscriptions = new Set<ShardSubscription>();
  #closed: Promise<void> | null = null;

  /** @throws InvalidShardingOptionError */
  constructor(carrier: Carrier, options: TransportOptions = {}) {
    checkOptionNames(options, TRANSPORT_OPTIONS, ['onOutcome']);
    const { clock = systemClock, onOutcome } = options;
    this.#carrier = carrier;
    this.#clock = clock;
    const maxPending = limitOption(options, 'maxPendingRequests', SHARDING, MAX_PENDING);
    this.#requester = new Requester(carrier, clock, maxPending);
    this.#report = onOutcome ? safeListener('onOutcome', onOutcome) : null;
    const limits = {
      maxConcurrentHandlers: limitOption(options, 'maxConcurrentHandlers', SHARDING),
      maxConcurrentPerShard: limitOption(options, 'maxConcurrentPerShard', SHARDING),
      maxWaitingRequests: limitOption(options, 'maxWaitingRequests', SHARDING),
      countsNotifies: options.maxWaitingRequests !== undefined,
      pausesSenders: carrier.pausesSenders === true,
      maxWaitingBytes: limitOption(options, 'maxWaitingBytes', SHARDING),
      handlerTimeoutMs: timeOption(options, 'handlerTimeoutMs', SHARDING),
    };
    this.#responder = new Responder(clock, this.#report, limits, carrier.line);
    carrier.open(
      (exchange, answer) => this.#requester.answered(exchange, answer),
      (failure, shard) => {
        this.#requester.carrierLost(failure, shard);
        if (shard === undefined) this.#responder.stopTimerWhenIdle();
      },
    );
  }

  request(given: Envelope | EnvelopeInit, options: RequestOptions = {}): Promise<Uint8Array> {
    let envelope: Envelope;
    try {
      envelope = markSendErrors(() => Envelope.from(given, this.#clock));
    } catch (error) {
      return Promise.reject(error);
    }
    const { probe } = this.#carrier;
    if (!probe) return this.#request(envelope, options);
    return probe.ask('shard', envelope.type, (trace) =>
      this.#request(withTrace(envelope, trace, this.#clock), options),
    );
  }

  #request(envelope: Envelope, options: RequestOptions): Promise<Uint8Array> {
    const { within } = options;
    const own = this.#responder.isRunning(within) ? within : undefined;
    const { pending } = this.#requester;
    const request = trackCall(this.#requester.request(envelope, options, own));
    if (this.#report) this.#reportAsked(envelope, request, this.#report);
    // A request refused at once is not pending, so the handler keeps its slot.
    const isWaitedFor = this.#requester.pending > pending;
    return isWaitedFor && within instanceof Call ? within.lendSlotDuring(request) : request;
  }

  #reportAsked(
    { shard, type }: Envelope,
    asked: Promise<unknown>,
    emitOutcome: ReportOutcome,
  ): void {
    const at = this.#clock.now();
    const settled = (error?: ShardingError) =>
      emitOutcome({
        side: 'asked',
        shard,
        type,
        isNotify: false,
        tookMs: this.#clock.now() - at,
        error,
      });
    void asked.then(() => settled(), settled);
  }

  notify(given: Envelope | EnvelopeInit): void {
    const trace = this.#carrier.probe?.trace();
    const envelope = markSendErrors(() =>
      withTrace(Envelope.from(given, this.#clock), trace, this.#clock),
    );
    const { shard, type } = envelope;
    const emitOutcome = (error?: ShardingError) =>
      this.#report?.({ side: 'asked', shard, type, isNotify: true, tookMs: 0, error });
    try {
      this.#requester.notify(envelope);
    } catch (error) {
      if (error instanceof ShardingError) emitOutcome(error);
      throw error;
    }
    emitOutcome();
  }

  onNotifyFailure(listener: (failure: NotifyFailure) => void): () => void {
    return this.#requester.notifyFailures.add(safeListener('onNotifyFailure', listener));
  }

  subscribeShard(
    shard: number,
    handler: ServerHandler,
    options: SubscribeOptions = {},
  ): Promise<Subscription> {
    return markRejection(this.#subscribe(shard, handler, options));
  }

  async #subscribe(
    shard: number,
    given: ServerHandler,
    options: SubscribeOptions,
  ): Promise<Subscription> {
    if (this.#closed) throw new TransportClosedError();
    checkShard(shard);
    checkOptionNames(options, ['signal', 'onEnd'], ['onEnd']);
    checkSignal(options.signal);
    if (typeof given !== 'function') {
      throw new InvalidShardingOptionError('the handler must be a function', given);
    }
    const handler = traced(given, this.#carrier);
    const subscription = new ShardSubscription(shard, this.#carrier, options, () => {
      this.#subscriptions.delete(subscription);
      this.#responder.unsubscribed(shard, handler);
    });
    this.#subscriptions.add(subscription);
    try {
      await subscription.begin(
        this.#carrier.subscribe(shard, {
          deliver: (frame, reply) => this.#responder.handle(frame, handler, reply, subscription),
          onEnd: (cause) => subscription.end(cause),
          ended: subscription.ended,
          subscription,
        }),
      );
    } catch (error) {
      this.#subscriptions.delete(subscription);
      throw error;
    }
    if (this.#closed) throw new TransportClosedError();
    return subscription;
  }

  /** Counts the pending, running and queued requests, and the replies that came too late. */
  load(): TransportLoad {
    const { pending, lateAnswers } = this.#requester;
    const { working, waiting } = this.#responder.slots;
    return { pending, working, waiting: waiting.size, lateAnswers };
  }

  /** @throws InvalidShardingOptionError */
  close(options: CloseOptions = {}): Promise<void> {
    checkOptionNames(options, ['timeoutMs']);
    this.#closed ??= this.#close(
      timeOption(options, 'timeoutMs', { timeoutMs: SHARDING.closeTimeoutMs }, 0),
    );
    return this.#closed;
  }

  /** Calls `close` at the end of the block that declares this object with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal */
  protected openWork(): readonly OpenWork[] {
    return [...this.#requester.openWork(), ...this.#responder.openWork()];
  }

  /** @internal */
  protected get isBackedUp(): boolean {
    return this.#responder.slots.isBackedUp;
  }

  /** Releases all shards, and lets running handlers finish. New subscriptions may follow. */
  protected async giveBack(): Promise<void> {
    await this.#endSubscriptions();
    await doneWithin(SHARDING.closeTimeoutMs, this.#responder.whenIdle(), this.#clock);
  }

  #endSubscriptions(): Promise<unknown> {
    return Promise.allSettled([...this.#subscriptions].map((subscription) => subscription.end()));
  }

  async #close(timeoutMs: number): Promise<void> {
    let ends: Promise<unknown> = Promise.resolve();
    const idle = new Promise<void>((resolve) => {
      const checkIdle = () => {
        if (this.#requester.pending + this.#responder.slots.working === 0) resolve();
      };
      this.#requester.close(checkIdle);
      // The subscriptions end first, so no new handler starts.
      ends = this.#endSubscriptions();
      this.#responder.close(checkIdle);
      checkIdle();
    });
    const moved = this.#carrier.whenMoved?.();
    if (timeoutMs > 0)
      await doneWithin(timeoutMs, moved ? Promise.all([idle, moved]) : idle, this.#clock);
    this.#responder.abort();
    this.#requester.abort();
    await ends;
    await this.#carrier.close();
  }
}
