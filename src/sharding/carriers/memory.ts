import { copyOfBytes } from '../../codec/byte-strings.ts';
import { NoShardSubscriberError, ShardOverloadedError } from '../../errors/sharding.ts';
import { SHARDING } from '../../limits/sharding.ts';
import type { Clock } from '../../ports.ts';
import { systemClock } from '../../system/clock.ts';
import { CarriedTransport, type TransportOptions } from '../requests/carried-transport.ts';
import {
  type CarriedAnswer,
  type Carrier,
  failed,
  type OnAnswer,
  type RequestFrame,
  remainingAfter,
  type ShardSubscriber,
} from '../requests/carrier.ts';

/** After this many flushes in a row, the carrier yields to the event loop for I/O and timers. */
const MAX_FLUSHES = 64;

export type MemoryTransportOptions = TransportOptions;

interface QueuedFrame extends RequestFrame {
  ttlMs: number;
  timeoutMs: number;
  readonly since: number;
}

/**
 * A transport for the nodes and clients of one process. It behaves like a transport between hosts:
 * data is copied, messages arrive asynchronously, and errors have the same classes.
 *
 * @throws InvalidShardingOptionError
 */
export function memoryTransport(options: MemoryTransportOptions = {}): CarriedTransport {
  const { clock = systemClock } = options;
  return new CarriedTransport(new MemoryCarrier(clock), options);
}

class MemoryCarrier implements Carrier {
  readonly #clock: Clock;
  readonly #shards = new Map<number, Set<ShardSubscriber>>();
  /** Functions to cancel the running requests, by exchange. */
  readonly #cancels = new Map<number, () => void>();
  /** Requests that were cancelled in the queue, or during the call of their handler. */
  readonly #cancelled = new Set<number>();
  #queue: QueuedFrame[] = [];
  #flushes = 0;
  #answered: OnAnswer = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  open(answered: OnAnswer): void {
    this.#answered = answered;
  }

  send(frame: RequestFrame): ShardOverloadedError | null {
    if (this.#queue.length >= SHARDING.maxQueuedFrames) {
      return new ShardOverloadedError(frame.shard, 'carrier');
    }
    if (this.#queue.length === 0) {
      this.#flushes = (this.#flushes + 1) % MAX_FLUSHES;
      if (this.#flushes === 0) this.#clock.afterPoll(this.#flush);
      else this.#clock.endOfTurn(this.#flush);
    }
    const { exchange, shard, type, headers, ttlMs, timeoutMs, extras } = frame;
    const since = this.#clock.now();
    // Copy the data, as a network would, so that neither side sees later changes.
    const data = copyOfBytes(frame.data);
    this.#queue.push({ exchange, shard, type, data, headers, ttlMs, timeoutMs, extras, since });
    return null;
  }

  cancel(exchange: number): void {
    const cancel = this.#cancels.get(exchange);
    if (cancel === undefined) {
      this.#cancelled.add(exchange);
      return;
    }
    this.#cancels.delete(exchange);
    cancel();
  }

  async subscribe(shard: number, subscriber: ShardSubscriber): Promise<() => Promise<void>> {
    const subscribers = this.#shards.get(shard) ?? new Set();
    this.#shards.set(shard, subscribers.add(subscriber));
    return async () => {
      subscribers.delete(subscriber);
      if (subscribers.size === 0 && this.#shards.get(shard) === subscribers) {
        this.#shards.delete(shard);
      }
    };
  }

  async close(): Promise<void> {
    // The subscribers are gone, so the queued requests get an error as their answer.
    this.#flush();
    this.#cancels.clear();
    this.#cancelled.clear();
  }

  readonly #flush = () => {
    const frames = this.#queue;
    this.#queue = [];
    for (const frame of frames) this.#deliver(frame);
  };

  #deliver(frame: QueuedFrame): void {
    const { exchange, shard } = frame;
    if (this.#cancelled.delete(exchange)) return;
    // The oldest subscriber gets all requests.
    const [subscriber] = this.#shards.get(shard) ?? [];
    if (subscriber === undefined) {
      return this.#answered(exchange, failed(frame, new NoShardSubscriberError(shard)));
    }
    // Subtract the time in the queue: earlier handlers of this tick may have blocked the process.
    const waitedMs = this.#clock.now() - frame.since;
    frame.ttlMs = remainingAfter(frame.ttlMs, waitedMs);
    frame.timeoutMs = remainingAfter(frame.timeoutMs, waitedMs);
    const cancel = subscriber.deliver(frame, (answer) => this.#reply(exchange, answer));
    if (this.#cancelled.delete(exchange)) cancel?.();
    else if (cancel !== null && exchange !== 0) this.#cancels.set(exchange, cancel);
  }

  #reply(exchange: number, answer: CarriedAnswer): void {
    this.#cancels.delete(exchange);
    this.#answered(exchange, 'data' in answer ? { data: copyOfBytes(answer.data) } : answer);
  }
}
