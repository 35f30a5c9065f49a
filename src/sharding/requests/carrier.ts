/**
 * The interface below a transport. A carrier moves frames between requesters and the subscribers of
 * shards. The transport above checks headers, limits, times and failures, so a carrier checks none.
 */
import type { Inspect } from '../../actors/running/launch.ts';
import type { ShardingError } from '../../errors/sharding.ts';
import type { Inventory } from '../../inventory/inventory.ts';
import type { WorkLine } from '../../load/work-line.ts';
import type { Probe } from '../../ports.ts';
import { type WireFailure, writeFailure } from '../envelope/failure.ts';
import type { Headers } from '../envelope/headers.ts';
import type { ShardSubscription } from './shard-subscription.ts';

export interface RequestFrame {
  /** Number by which the requester finds the answer; 0 for a notify. */
  readonly exchange: number;
  readonly shard: number;
  readonly type: string;
  readonly data: Uint8Array;
  readonly headers: Headers;
  /** The remaining TTL of the envelope; 0 without a TTL. */
  readonly ttlMs: number;
  /** Time for which the requester waits; 0 for a notify. */
  readonly timeoutMs: number;
  /** Undefined for most requests. */
  readonly extras?: FrameExtras | undefined;
}

/** Optional fields of a request. A carrier drops them if the receiver cannot read them. */
export interface FrameExtras {
  /** The creation time of the envelope by the clock of its sender; 0 if unknown. */
  readonly createdAtMs: number;
  /**
   * The keys with the option `serial` whose handlers wait, directly or indirectly, for the answer
   * to this request. A request to one of them would deadlock.
   */
  readonly waitingKeys: readonly string[];
}

/** Reads extras from a message of another node. */
export function readExtras(sent: unknown): FrameExtras | undefined {
  if (!Array.isArray(sent)) return undefined;
  const [createdAtMs, keys]: readonly unknown[] = sent;
  const isTime = typeof createdAtMs === 'number' && createdAtMs > 0 && createdAtMs < Infinity;
  const waitingKeys = Array.isArray(keys) ? keys.filter((key) => typeof key === 'string') : [];
  return { createdAtMs: isTime ? createdAtMs : 0, waitingKeys };
}

export function writeExtras({ createdAtMs, waitingKeys }: FrameExtras): readonly unknown[] {
  return waitingKeys.length === 0 ? [createdAtMs] : [createdAtMs, waitingKeys];
}

export type CarriedAnswer =
  | { readonly data: Uint8Array }
  /** `about` names the failed notify, since its sender keeps no record of notifies. */
  | { readonly failure: WireFailure; readonly about?: NotifyId | undefined };

export interface NotifyId {
  readonly shard: number;
  readonly type: string;
}

/** The answer to a request or a notify that has failed. */
export function failed({ exchange, shard, type }: RequestId, error: ShardingError): CarriedAnswer {
  const failure = writeFailure(error);
  return exchange === 0 ? { failure, about: { shard, type } } : { failure };
}

type RequestId = Pick<RequestFrame, 'exchange' | 'shard' | 'type'>;

/** Late, repeated and unknown answers are counted and dropped. */
export type OnAnswer = (exchange: number, answer: CarriedAnswer) => void;

/** Called when no pending request, or none of the given shard, will get an answer any more. */
export type OnLost = (failure: WireFailure, shard?: number) => void;

export type Reply = (answer: CarriedAnswer) => void;

/**
 * Handles a request. `reply` is called at most once, and for a notify only with a failure. Returns
 * a function to cancel the request, or null when the request has its answer.
 */
export type Deliver = (frame: RequestFrame, reply: Reply) => (() => void) | null;

export interface ShardSubscriber {
  readonly deliver: Deliver;
  /** The subscription has ended without a call of `unsubscribe`. */
  readonly onEnd: (cause?: Error) => void;
  /** Resolves when the subscriber accepts no more requests, possibly before it is subscribed. */
  readonly ended: Promise<void>;
  /** For a carrier that moves the keys of a shard. */
  readonly subscription?: ShardSubscription;
}

export interface Carrier {
  /** The inspector for the machines that handlers start, if there is one. */
  readonly inspect?: Inspect | null;
  /** Lists those machines for commands and the console. */
  readonly inventory?: Inventory | null;
  /** Measures requests, and follows their traces. Null or missing without telemetry. */
  readonly probe?: Probe | null;
  /** The line in which the carrier's messages may wait for the thread. @internal */
  readonly line?: WorkLine;
  /** Whether `notify` throws on its senders while many messages wait here. @internal */
  readonly pausesSenders?: boolean;
  /** Called once, before every other method. */
  open(answered: OnAnswer, lost: OnLost): void;
  /**
   * Sends a request, or returns the error that prevents it. Copies data that is sent later, and
   * never delivers synchronously. A missing subscriber is reported as a reply and not returned,
   * since some carriers learn of it only later.
   */
  send(frame: RequestFrame): ShardingError | null;
  /** Whether the request waits here for the next owner of its shard. */
  isHeld?(exchange: number): boolean;
  /** Resolves once the released shards have reached their next owners. */
  whenMoved?(): Promise<void>;
  /** Tells the handler, as far as possible, to stop: the requester waits no longer. */
  cancel(exchange: number, shard: number): void;
  /**
   * Resolves once requests for the shard arrive, to a function that ends the subscription. Each
   * request goes to one subscriber of its shard.
   */
  subscribe(shard: number, subscriber: ShardSubscriber): Promise<() => Promise<void>>;
  /** Called after all work has ended. Resolves when the last answers have left. */
  close(): Promise<void>;
}

/** Whether a value from `remainingAfter` has expired. */
export function isExpired(leftMs: number): boolean {
  return leftMs === Number.MIN_VALUE;
}

/** What remains of a timeout. An expired one stays just above 0, because 0 means no timeout. */
export function remainingAfter(limitMs: number, waitedMs: number): number {
  return limitMs > 0 ? Math.max(Number.MIN_VALUE, limitMs - waitedMs) : limitMs;
}
