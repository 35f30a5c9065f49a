import { Deadlines } from '../../actors/association/deadlines.ts';
import type { OpenWork } from '../../actors/stop/work-source.ts';
import {
  EnvelopeExpiredError,
  NoShardSubscriberError,
  ShardingError,
  ShardOverloadedError,
  TransportClosedError,
} from '../../errors/sharding.ts';
import type { WorkLine } from '../../load/work-line.ts';
import type { Clock } from '../../ports.ts';
import { Envelope } from '../envelope/envelope.ts';
import { Call, type CallHost, type ReportOutcome } from './call.ts';
import { failed, isExpired, type Reply, type RequestFrame } from './carrier.ts';
import type { ShardSubscription } from './shard-subscription.ts';
import { type SlotLimits, Slots } from './slots.ts';
import type { HandlerContext, ServerHandler } from './transport.ts';

export interface ResponderLimits extends SlotLimits {
  readonly handlerTimeoutMs: number;
}

/** The receiving half of a transport, with its handlers and the requests waiting for a handler. */
export class Responder implements CallHost {
  readonly clock: Clock;
  readonly slots: Slots<Call>;
  readonly deadlines: Deadlines;
  readonly handlerTimeoutMs: number;
  readonly report: ReportOutcome | null;
  /** All unfinished calls. Most calls finish at once and are never added, which saves time. */
  readonly #calls = new Set<Call>();
  /** The timer stops after the last handler has ended. */
  #isStoppingTimer = false;
  #onCallFinished: () => void = () => {};

  constructor(
    clock: Clock,
    report: ReportOutcome | null,
    limits: ResponderLimits,
    line?: WorkLine,
  ) {
    this.clock = clock;
    this.report = report;
    this.handlerTimeoutMs = limits.handlerTimeoutMs;
    this.slots = new Slots(limits, (run) => clock.endOfTurn(run));
    clock.watchInvariants?.(this.slots);
    this.deadlines = new Deadlines(clock, (now) => this.#expire(now), line);
  }

  /** True when `context` belongs to an unfinished handler of this responder. */
  isRunning(context: HandlerContext | undefined): context is Call {
    return context instanceof Call && context.isRunBy(this);
  }

  /**
   * Starts or queues a handler for a request that arrived through `subscription`. Returns a
   * function that cancels the call, or null if the call has already finished.
   */
  handle(
    frame: RequestFrame,
    handler: ServerHandler,
    reply: Reply,
    subscription: ShardSubscription | null = null,
  ): (() => void) | null {
    const { shard, type, data, headers, ttlMs, extras } = frame;
    if (subscription?.isEnded) return this.#refuse(frame, new NoShardSubscriberError(shard), reply);
    const createdAtMs = extras?.createdAtMs || (ttlMs > 0 ? this.clock.wallNow() : 0);
    const init = { shard, type, data, headers, ttlMs, createdAtMs };
    const envelope = new Envelope(init, this.clock, ttlMs);
    try {
      // The sender may run another release, or no chartmesh at all.
      envelope.validate();
    } catch (error) {
      if (!(error instanceof ShardingError)) throw error;
      return this.#refuse(frame, error, reply);
    }
    // The TTL or the timeout may have expired in transit.
    if (isExpired(ttlMs) || isExpired(frame.timeoutMs)) {
      return this.#refuse(frame, new EnvelopeExpiredError(shard), reply);
    }
    const call = new Call(frame, envelope, handler, reply, this, subscription);
    if (!this.slots.admit(call)) {
      return this.#refuse(frame, new ShardOverloadedError(shard, 'handlers'), reply);
    }
    if (call.isFinished) return null;
    this.#calls.add(call);
    this.deadlines.expect(call.deadline);
    return () => call.cancel();
  }

  #refuse(frame: RequestFrame, error: ShardingError, reply: Reply): null {
    const { exchange, shard, type } = frame;
    this.report?.({ side: 'handled', shard, type, isNotify: exchange === 0, tookMs: 0, error });
    reply(failed(frame, error));
    return null;
  }

  /** Refuses the requests waiting for this handler, so the shard's new owner can take a retry. */
  unsubscribed(shard: number, handler: ServerHandler): void {
    for (const call of this.#notStarted()) {
      if (call.isFor(shard, handler)) call.abandon(new NoShardSubscriberError(shard));
    }
  }

  removed(call: Call): void {
    this.slots.removeWaiting(call);
    this.#calls.delete(call);
  }

  ended(call: Call): void {
    this.#calls.delete(call);
    this.slots.release(call);
    if (this.#isStoppingTimer) this.stopTimerWhenIdle();
    this.#onCallFinished();
  }

  /**
   * Stops the timer after the last call, so that a disconnected transport lets the process exit.
   */
  stopTimerWhenIdle(): void {
    this.#isStoppingTimer = this.#calls.size > 0;
    if (!this.#isStoppingTimer) this.deadlines.rest();
  }

  /** The calls that are queued or running now, until they finish or are aborted. */
  openWork(): readonly OpenWork[] {
    const all = [...this.#calls].map(
      (call) => () => this.#calls.has(call) && call.remainingMs() > 0,
    );
    return all.filter((isOpen) => isOpen());
  }

  /** Resolves when no handler is running. */
  whenIdle(): Promise<void> {
    return new Promise((resolve) => {
      const checkIdle = () => {
        if (this.slots.working === 0) resolve();
      };
      this.#onCallFinished = checkIdle;
      checkIdle();
    });
  }

  /** Refuses all waiting requests, and calls `ended` each time a handler ends. */
  close(ended: () => void): void {
    this.#onCallFinished = ended;
    for (const call of this.#notStarted()) call.abandon(new TransportClosedError());
  }

  /** Ends all calls with an error and aborts their signals. */
  abort(): void {
    this.#onCallFinished = () => {};
    for (const call of [...this.#calls]) call.abandon(new TransportClosedError('yes'));
    this.deadlines.stop();
  }

  /**
   * The calls that have no slot: first those that wait for their serial key, and then those in the
   * queue, which arrived later.
   */
  #notStarted(): readonly Call[] {
    return [...this.slots.parked, ...this.slots.waiting];
  }

  #expire(now: number): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const call of [...this.#calls]) {
      if (call.deadline <= now) call.expire();
      else earliest = Math.min(earliest, call.deadline);
    }
    return earliest;
  }
}
