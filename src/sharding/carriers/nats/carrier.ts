import {
  NoShardSubscriberError,
  type ShardingError,
  ShardOverloadedError,
  TransportClosedError,
  TransportDownError,
} from '../../../errors/sharding.ts';
import type { Clock } from '../../../ports.ts';
import { writeFailure } from '../../envelope/failure.ts';
import type {
  CarriedAnswer,
  Carrier,
  OnAnswer,
  OnLost,
  RequestFrame,
  ShardSubscriber,
} from '../../requests/carrier.ts';
import type { NatsConnection, NatsMessage } from './connection.ts';
import { ExpiringMap } from './expiring-map.ts';
import { headerOf, KIND, readAnswer, readTake, restoreClass, writeRequest } from './frame.ts';
import { type NatsInbox, NatsLink, natsInbox } from './link.ts';
import { Parts, partsOf } from './parts.ts';
import { NatsResponder } from './responder.ts';
import {
  exchangeOf,
  isOfAnswer,
  isOfParts,
  nameOf,
  nameOfExchange,
  notifyOf,
  type ShardSubjects,
  shardOf,
  shardSubjects,
} from './subjects.ts';

/** Total size of large requests not yet accepted by a subscriber. */
const MAX_OFFERED_BYTES = 67_108_864;
/**
 * Timeout for an offer, which announces a request that is too large for one NATS message. A
 * subscriber accepts an offer immediately or never.
 */
const OFFER_TIMEOUT_MS = 10_000;
const NO_RESPONDERS = 503;
/** The size of `#failed`. It equals the maximum number of pending offers. */
const MAX_FAILED = 10_000;

/**
 * Sends requests over NATS to a `NatsResponder`. All answers arrive in one inbox subscription, and
 * the last token of each subject names the request.
 */
export class NatsCarrier implements Carrier {
  readonly link: NatsLink;
  readonly subjects: ShardSubjects;
  readonly inbox: NatsInbox;
  readonly parts: Parts;
  readonly clock: Clock;
  /** Whether the carrier has opened the connection, and so must close it. */
  readonly #isOwn: boolean;
  readonly #responder: NatsResponder;
  readonly #offers: ExpiringMap<Buffer>;
  /** The latest large notifies that failed here. A second report by the subscriber is dropped. */
  readonly #failed = new Set<string>();
  #lastOffer = 0;
  #answered: OnAnswer = () => {};
  #lost: OnLost = () => {};

  constructor(
    connection: NatsConnection,
    isOwn: boolean,
    prefix: string,
    inbox: string,
    clock: Clock,
  ) {
    this.#isOwn = isOwn;
    this.clock = clock;
    this.subjects = shardSubjects(prefix);
    this.link = new NatsLink(connection, clock, {
      up: () => this.#responder.up(),
      down: () => this.#down(),
      over: () => {
        this.#responder.over();
        this.#down();
      },
      refused: (cause, subject) => this.#responder.refused(cause, subject),
      dropped: (subject, cause) => this.#dropped(subject, cause),
    });
    const arrived = (name: string, message: NatsMessage) => this.#arrived(name, message);
    this.inbox = natsInbox(this.link, inbox, arrived, (cause) => this.#down(cause));
    this.parts = new Parts(clock);
    const onOfferExpired = (name: string) =>
      this.#fail(name, new NoShardSubscriberError(shardOf(name)));
    this.#offers = new ExpiringMap(clock, MAX_OFFERED_BYTES, OFFER_TIMEOUT_MS, onOfferExpired);
    this.#responder = new NatsResponder(this);
  }

  open(answered: OnAnswer, lost: OnLost): void {
    this.#answered = answered;
    this.#lost = lost;
  }

  /** @throws TransportDownError */
  async listen(): Promise<void> {
    const cause = await this.inbox.listen();
    if (cause === null) return;
    await this.close();
    throw new TransportDownError(this.link.server, 'no', { cause });
  }

  send(frame: RequestFrame): ShardingError | null {
    const { shard, extras } = frame;
    if (!this.link.isUp) return this.#unreachable();
    const failure = this.inbox.failure();
    if (failure) return failure;
    if (this.link.isFull) return new ShardOverloadedError(shard, 'carrier');
    const bytes = writeRequest(frame);
    const header = this.link.takesHeaders ? headerOf(frame.data, extras) : undefined;
    const subject = this.subjects.ofShard(shard);
    if (bytes.length + (header?.length ?? 0) <= this.link.maxPayloadBytes) {
      const isSent = this.link.publish(subject, bytes, this.inbox.prefix + nameOf(frame), header);
      return isSent ? null : this.#unreachable();
    }
    // A larger request waits until a subscriber accepts the offer and names a subject for parts.
    this.#lastOffer += 1;
    const name = nameOf(frame, this.#lastOffer);
    if (!this.#offers.put(name, bytes.length, bytes))
      return new ShardOverloadedError(shard, 'carrier');
    const offer = Buffer.alloc(5, KIND.offer);
    offer.writeUInt32LE(bytes.length, 1);
    if (this.link.publish(subject, offer, this.inbox.prefix + name, header)) return null;
    this.#offers.take(name);
    return this.#unreachable();
  }

  cancel(exchange: number, shard: number): void {
    const name = nameOfExchange(exchange, shard);
    this.parts.drop(name);
    // A subscriber may have accepted the offer already.
    this.#offers.take(name);
    this.link.publish(this.subjects.ofCancels(shard), Buffer.from(this.inbox.prefix + name));
  }

  subscribe(shard: number, subscriber: ShardSubscriber): Promise<() => Promise<void>> {
    return this.#responder.subscribe(shard, subscriber);
  }

  async close(): Promise<void> {
    // Wait for the pending offers. A large notify has not been sent until its offer is accepted or
    // has expired.
    await this.link.withTimeout(this.#offers.emptied());
    this.#failNotifies(this.#offers.stop().keys(), new TransportClosedError());
    this.parts.stop();
    this.#responder.stop();
    this.inbox.close();
    await this.link.confirmed();
    this.link.stop();
    if (this.#isOwn) await this.link.connection.close();
  }

  /** Handles a message in the inbox. */
  #arrived(name: string, message: NatsMessage): void {
    const { data, headers } = message;
    if (isOfParts(name)) return this.parts.add(name, data, null);
    if (data.length === 0) {
      if (headers?.code !== NO_RESPONDERS) return;
      this.#answer(name, { failure: writeFailure(new NoShardSubscriberError(shardOf(name))) });
    } else if (data[0] === KIND.take) this.#offerAccepted(name, readTake(data));
    else if (data[0] === KIND.part) {
      this.parts.add(name, data, (whole) => this.#settle(name, whole, message));
    } else this.#settle(name, data, message);
  }

  #offerAccepted(name: string, subject: string): void {
    const offer = this.#offers.take(name);
    if (offer === undefined) return;
    for (const part of partsOf(offer, KIND.part, this.link.maxPayloadBytes)) {
      if (!this.link.publish(subject, part)) return this.#fail(name, this.#unreachable());
    }
  }

  #settle(name: string, bytes: Uint8Array, message: NatsMessage): void {
    const answer = readAnswer(bytes);
    if (answer && 'data' in answer) restoreClass(answer.data, message);
    if (answer) this.#answer(name, answer);
  }

  #answer(name: string, answer: CarriedAnswer): void {
    this.#offers.take(name);
    const exchange = exchangeOf(name);
    if (exchange !== 0) this.#answered(exchange, answer);
    else if ('failure' in answer && !this.#failed.delete(name)) {
      this.#answered(0, { failure: answer.failure, about: notifyOf(name) });
    }
  }

  /** Fails a large request whose parts could not all be sent. */
  #fail(name: string, error: ShardingError): void {
    this.#answer(name, { failure: writeFailure(error) });
    if (exchangeOf(name) !== 0) return;
    this.#failed.add(name);
    const [oldest = ''] = this.#failed;
    if (this.#failed.size > MAX_FAILED) this.#failed.delete(oldest);
  }

  #failNotifies(names: Iterable<string>, error: ShardingError): void {
    for (const name of names) if (exchangeOf(name) === 0) this.#fail(name, error);
  }

  /**
   * Called when the server has refused a publish for lack of permission. The shard's pending
   * requests fail with `maybe`, since those that were sent earlier may have arrived.
   */
  #dropped(subject: string, cause: Error): void {
    const shard = this.subjects.shardOf(subject);
    if (shard !== null) this.#lost(writeFailure(this.#unreachable('maybe', cause)), shard);
    else if (isOfAnswer(subject)) this.#responder.dropped(cause);
  }

  /** All expected messages are lost. The transport fails the pending requests. */
  #down(cause?: Error): void {
    this.#failNotifies(this.#offers.clear().keys(), this.#unreachable());
    this.parts.clear();
    this.#lost(writeFailure(this.#unreachable('maybe', cause)));
  }

  #unreachable(delivered: 'no' | 'maybe' = 'no', cause?: Error): ShardingError {
    if (this.link.isOver) return new TransportClosedError(delivered);
    return new TransportDownError(this.link.server, delivered, { cause });
  }
}
