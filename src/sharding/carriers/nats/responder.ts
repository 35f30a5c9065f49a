import {
  InvalidEnvelopeError,
  NoShardSubscriberError,
  type ShardingError,
  ShardOverloadedError,
  SubscribeError,
  TransportClosedError,
} from '../../../errors/sharding.ts';
import type { Clock } from '../../../ports.ts';
import { errorLine } from '../../../redaction/error-redactor.ts';
import { runWithoutContext } from '../../../system/no-context.ts';
import { warnProcess } from '../../../system/output.ts';
import { utf8Text } from '../../envelope/bytes.ts';
import { writeFailure } from '../../envelope/failure.ts';
import type { CarriedAnswer, RequestFrame, ShardSubscriber } from '../../requests/carrier.ts';
import type { NatsMessage, NatsSubscription } from './connection.ts';
import {
  type ExtrasHeader,
  extrasOf,
  headerOf,
  KIND,
  readRequest,
  restoreClass,
  writeAnswer,
  writeTake,
} from './frame.ts';
import type { NatsInbox, NatsLink } from './link.ts';
import { type Parts, partsOf } from './parts.ts';
import { nameOfParts, OWNERS, type ShardSubjects } from './subjects.ts';

/** Limits of the queue of replies that wait for a reconnect. */
const MAX_UNSENT_BYTES = 16_777_216;
const MAX_UNSENT = 10_000;

/** Below this number of requests, a sweep for expired requests is not worth its time. */
const MIN_SWEEP = 1_000;

interface OpenRequest {
  readonly shard: number;
  /** After this time the requester no longer waits, even if its cancellation was lost. */
  readonly until: number;
  readonly cancel: () => void;
}

/** The objects that the sending and the receiving half of the carrier share. */
interface SharedParts {
  readonly link: NatsLink;
  readonly subjects: ShardSubjects;
  readonly inbox: NatsInbox;
  readonly parts: Parts;
  readonly clock: Clock;
}

/** The receiving half of the carrier, with the subscribers and their running requests. */
export class NatsResponder {
  readonly #carrier: SharedParts;
  readonly #link: NatsLink;
  /** The subscribers, with the subjects of their shards. */
  readonly #subscribers = new Map<ShardSubscriber, string>();
  /** Running requests, by the subject of their answers. */
  readonly #requests = new Map<string, OpenRequest>();
  /** Subscriptions to cancellations for unsubscribed shards, with the requests still running. */
  readonly #endingCancels = new Map<NatsSubscription, Set<string>>();
  /** Number of running requests at which the next sweep starts. */
  #sweepAt = MIN_SWEEP;
  #unsent: {
    readonly reply: string;
    readonly bytes: Uint8Array;
    readonly header: ExtrasHeader | undefined;
  }[] = [];
  #unsentBytes = 0;
  #hasWarned = false;

  constructor(carrier: SharedParts) {
    this.#carrier = carrier;
    this.#link = carrier.link;
  }

  /** @throws SubscribeError, TransportClosedError */
  async subscribe(shard: number, subscriber: ShardSubscriber): Promise<() => Promise<void>> {
    const { connection } = this.#link;
    const { subjects } = this.#carrier;
    if (connection.isClosed()) throw new TransportClosedError();
    let fault: Error | null = null;
    const refused = (error: Error) => {
      fault = error;
      if (this.#subscribers.delete(subscriber)) subscriber.onEnd(error);
    };
    const requests = connection.subscribe(subjects.ofShard(shard), {
      queue: OWNERS,
      callback: (error, message) =>
        error ? refused(error) : this.#arrived(shard, subscriber, message),
    });
    const cancels = connection.subscribe(subjects.ofCancels(shard), {
      callback: (error, { data }) => (error ? refused(error) : this.#cancelled(utf8Text(data))),
    });
    const seen = this.#link.seen();
    fault = (await this.#link.limitErrorUntil(seen)) ?? fault;
    // The connection may have ended for good since its confirmation.
    const isSeen = (await seen) && !this.#link.isOver;
    if (isSeen && fault === null) {
      this.#subscribers.set(subscriber, subjects.ofShard(shard));
      return () => {
        this.#subscribers.delete(subscriber);
        this.#endCancels(shard, cancels);
        return this.#drain(requests);
      };
    }
    this.#end(cancels);
    await this.#drain(requests);
    throw isSeen ? new SubscribeError(shard, { cause: fault }) : new TransportClosedError();
  }

  /**
   * Ends the subscriptions to a subject. Without a subject it ends all: any may be the refused one.
   */
  refused(cause?: Error, subject?: string): void {
    for (const [subscriber, own] of [...this.#subscribers]) {
      if (own === (subject ?? own) && this.#subscribers.delete(subscriber)) subscriber.onEnd(cause);
    }
  }

  /** Warns once that the server has dropped a reply. The request times out. */
  dropped(cause: Error): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const text = `NATS drops the answers of this node: ${errorLine(cause.message)}. Allow the node's NATS user to publish to that subject`;
    warnProcess(text, 'CHARTMESH_ANSWERS_DROPPED');
  }

  /** Sends the queued replies: requesters on another server may still be waiting for them. */
  up(): void {
    const unsent = this.#unsent;
    this.#forgetUnsent();
    for (const { reply, bytes, header } of unsent) this.#send(reply, bytes, header);
  }

  over(): void {
    this.#forgetUnsent();
    this.stop();
    this.refused();
  }

  stop(): void {
    this.#requests.clear();
    for (const cancels of this.#endingCancels.keys()) this.#end(cancels);
    this.#endingCancels.clear();
  }

  /** Drains the subscription: requests under way get a refusal, so no requester has to wait. */
  async #drain(requests: NatsSubscription): Promise<void> {
    if (this.#link.isUp) await this.#link.withTimeout(requests.drain());
    else this.#end(requests);
  }

  /** Keeps the subscription for cancellations until the shard's last request has ended. */
  #endCancels(shard: number, cancels: NatsSubscription): void {
    this.#sweep();
    const open = [...this.#requests].filter(([, work]) => work.shard === shard);
    if (open.length === 0) this.#end(cancels);
    else this.#endingCancels.set(cancels, new Set(open.map(([reply]) => reply)));
  }

  #end(subscription: NatsSubscription): void {
    if (!this.#link.connection.isClosed()) subscription.unsubscribe();
  }

  /** Forgets a request after its answer or its cancellation. */
  #forget(reply: string): OpenRequest | undefined {
    const work = this.#requests.get(reply);
    this.#requests.delete(reply);
    for (const [cancels, open] of this.#endingCancels) {
      open.delete(reply);
      if (open.size > 0) continue;
      this.#endingCancels.delete(cancels);
      this.#end(cancels);
    }
    return work;
  }

  #arrived(shard: number, subscriber: ShardSubscriber, message: NatsMessage): void {
    const { data, reply = '' } = message;
    const deliver = (bytes: Uint8Array, waitedMs: number) =>
      this.#deliver(subscriber, message, readRequest(shard, bytes, waitedMs));
    if (data[0] === KIND.offer) return this.#accept(shard, reply, data, deliver);
    // Leave the async context of whoever opened the connection, so that reports do not inherit it.
    runWithoutContext(() => deliver(data, 0));
  }

  /**
   * Accepts an offered request. The parts go to the inbox of this node, because the subject of the
   * shard may lead each message to a different subscriber.
   */
  #accept(
    shard: number,
    reply: string,
    offer: Uint8Array,
    deliver: (whole: Uint8Array, waitedMs: number) => void,
  ): void {
    if (reply === '' || offer.length !== 5) return;
    const failure = this.#carrier.inbox.failure();
    if (failure) return this.#refuse(reply, failure);
    const bytes = new DataView(offer.buffer, offer.byteOffset).getUint32(1, true);
    const name = nameOfParts(reply);
    const since = this.#carrier.clock.now();
    const isAccepted = this.#carrier.parts.expect(
      name,
      bytes,
      (whole) => runWithoutContext(() => deliver(whole, this.#carrier.clock.now() - since)),
      () => this.#refuse(reply, new NoShardSubscriberError(shard)),
    );
    if (isAccepted) this.#link.publish(reply, writeTake(this.#carrier.inbox.prefix + name));
    else this.#refuse(reply, new ShardOverloadedError(shard, 'carrier'));
  }

  #deliver(subscriber: ShardSubscriber, message: NatsMessage, read: RequestFrame | null): void {
    const { reply = '' } = message;
    if (read === null)
      return this.#refuse(reply, new InvalidEnvelopeError('the message is not a request'));
    restoreClass(read.data, message);
    const frame = { ...read, extras: extrasOf(message) };
    let isAnswered = false;
    const cancel = subscriber.deliver(frame, (answer) => {
      isAnswered = true;
      this.#forget(reply);
      this.#answer(reply, answer);
    });
    if (cancel === null || isAnswered || frame.exchange === 0) return;
    const until = this.#carrier.clock.now() + frame.timeoutMs;
    this.#requests.set(reply, { shard: frame.shard, cancel, until });
    if (this.#requests.size >= this.#sweepAt) this.#sweep();
  }

  #sweep(): void {
    const now = this.#carrier.clock.now();
    for (const [reply, { until }] of [...this.#requests]) if (until < now) this.#forget(reply);
    this.#sweepAt = Math.max(MIN_SWEEP, 2 * this.#requests.size);
  }

  #cancelled(reply: string): void {
    this.#carrier.parts.drop(nameOfParts(reply));
    this.#forget(reply)?.cancel();
  }

  #refuse(reply: string, error: ShardingError): void {
    this.#answer(reply, { failure: writeFailure(error) });
  }

  #answer(reply: string, answer: CarriedAnswer): void {
    if (reply === '') return;
    const bytes = writeAnswer(answer);
    const header = 'data' in answer && this.#link.takesHeaders ? headerOf(answer.data) : undefined;
    if (this.#link.isUp) return this.#send(reply, bytes, header);
    if (this.#unsent.length >= MAX_UNSENT) return;
    if (this.#unsentBytes + bytes.length > MAX_UNSENT_BYTES) return;
    this.#unsent.push({ reply, bytes, header });
    this.#unsentBytes += bytes.length;
  }

  #send(reply: string, bytes: Uint8Array, header: ExtrasHeader | undefined): void {
    // Drop the reply if the server is too slow. The request times out.
    if (this.#link.isFull) return;
    const max = this.#link.maxPayloadBytes - (header?.length ?? 0);
    const parts = bytes.length <= max ? [bytes] : partsOf(bytes, KIND.part, max);
    for (const part of parts) this.#link.publish(reply, part, undefined, header);
  }

  #forgetUnsent(): void {
    this.#unsent = [];
    this.#unsentBytes = 0;
  }
}
