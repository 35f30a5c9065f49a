import { TransportDownError } from '../../../errors/sharding.ts';
import type { Clock } from '../../../ports.ts';
import { doneWithin } from '../../../support/timers.ts';
import type { NatsConnection, NatsMessage } from './connection.ts';
import type { ExtrasHeader } from './frame.ts';

/** The link flushes after this many bytes, to learn how much the server has read. */
const CONFIRM_EVERY_BYTES = 1_048_576;
/** The limit for bytes not yet read by the server, which the NATS client holds in memory. */
const MAX_UNREAD_BYTES = 67_108_864;
/** The NATS client's memory overhead per queued message. */
const MESSAGE_OVERHEAD_BYTES = 100;
const DEFAULT_MAX_PAYLOAD = 1_048_576;
/**
 * Matches the server's errors for too many subscriptions. It has one such limit for each
 * connection, and one for each account.
 */
const TOO_MANY = /^maximum (account )?(active )?subscriptions exceeded/i;
/** Timeout for a confirmation from the server. */
const CONFIRM_TIMEOUT_MS = 5_000;

export interface LinkWatcher {
  up(): void;
  /** The connection is lost, and so are the messages in flight. */
  down(): void;
  /** The connection is closed permanently. */
  over(): void;
  /**
   * The server has refused a subscription. The NATS client does not report that to the subscription
   * if several share the subject. `subject` is undefined if the server has refused some
   * subscriptions after a reconnect, without naming them.
   */
  refused(cause: Error, subject?: string): void;
  /** The server has dropped a message to this subject. */
  dropped(subject: string, cause: Error): void;
}

/**
 * Wraps a NATS connection, and refuses to publish while it is disconnected. The NATS client would
 * queue those messages, and send them long after their requests have timed out.
 */
export class NatsLink {
  readonly connection: NatsConnection;
  isOver = false;
  readonly #clock: Clock;
  readonly #watcher: LinkWatcher;
  readonly #stopped: Promise<false>;
  #stop: () => void = () => {};
  #isConnected: boolean;
  /** The last error about too many subscriptions, which names no subject. */
  #limitError: Error | null = null;
  /** The server has not confirmed the subscriptions of a reconnect yet. */
  #isRenewing = false;
  #writtenBytes = 0;
  #askedAtBytes = 0;
  #readBytes = 0;

  constructor(connection: NatsConnection, clock: Clock, watcher: LinkWatcher) {
    this.connection = connection;
    this.#clock = clock;
    this.#watcher = watcher;
    this.#isConnected = connection.info !== undefined;
    this.#stopped = new Promise((resolve) => {
      this.#stop = () => resolve(false);
    });
    void this.#watch();
    void connection.closed().then(() => this.#end());
  }

  /** Checks `info` too: the NATS client clears it before reporting the lost connection. */
  get isUp(): boolean {
    return this.#isConnected && this.connection.info !== undefined;
  }

  /** True when too many bytes wait for the server. */
  get isFull(): boolean {
    return this.#writtenBytes - this.#readBytes > MAX_UNREAD_BYTES;
  }

  get maxPayloadBytes(): number {
    return this.connection.info?.max_payload ?? DEFAULT_MAX_PAYLOAD;
  }

  /** Servers before 2.2 refuse headers. */
  get takesHeaders(): boolean {
    return this.connection.info?.headers === true;
  }

  get server(): string {
    return `NATS at ${this.connection.getServer()}`;
  }

  /** Returns false when the message cannot be sent. */
  publish(subject: string, bytes: Uint8Array, reply?: string, headers?: ExtrasHeader): boolean {
    if (!this.isUp) return false;
    const options = {
      ...(reply === undefined ? {} : { reply }),
      ...(headers === undefined ? {} : { headers }),
    };
    try {
      this.connection.publish(subject, bytes, options);
    } catch {
      // The connection is draining or closed, or a remote client has sent an invalid reply subject.
      return false;
    }
    this.#writtenBytes += MESSAGE_OVERHEAD_BYTES + bytes.length;
    if (this.#writtenBytes - this.#askedAtBytes > CONFIRM_EVERY_BYTES) this.#confirmWritten();
    return true;
  }

  /** Resolves once the server has read all earlier messages, or the connection is lost. */
  async confirmed(): Promise<void> {
    if (this.isUp) await this.withTimeout(this.connection.flush());
  }

  /**
   * Resolves to true once the server has read all earlier messages, possibly after a reconnect.
   * Resolves to false when the connection has ended for good.
   */
  async seen(): Promise<boolean> {
    while (!this.isOver && !this.connection.isClosed()) {
      if (await this.#beforeStop(this.connection.flush())) return true;
    }
    return false;
  }

  /** Resolves to the server's "too many subscriptions" error, if one comes before `confirmed`. */
  async limitErrorUntil(confirmed: Promise<unknown>): Promise<Error | null> {
    const before = this.#limitError;
    await confirmed;
    // The client reports errors through a queue, a few steps after the confirmation.
    await new Promise<void>((resolve) => this.#clock.endOfTurn(resolve));
    return this.#limitError === before ? null : this.#limitError;
  }

  /** Ends all waiting calls. */
  stop(): void {
    this.isOver = true;
    this.#stop();
  }

  /** Resolves to true after the event, or to false on a failure, a stop or a timeout. */
  async withTimeout(event: Promise<unknown>): Promise<boolean> {
    const ended = this.#beforeStop(event);
    return (await doneWithin(CONFIRM_TIMEOUT_MS, ended, this.#clock)) && (await ended);
  }

  /** Resolves to true after the event, and to false when it fails or the link ends first. */
  #beforeStop(event: Promise<unknown>): Promise<boolean> {
    const happened = event.then(
      () => true,
      () => false,
    );
    return Promise.race([happened, this.#stopped]);
  }

  async #watch(): Promise<void> {
    for await (const { type, error } of this.connection.status()) {
      if (this.isOver) return;
      if (type === 'disconnect') this.#disconnected();
      else if (type === 'reconnect') this.#reconnected();
      else if (error) this.#failed(error);
    }
  }

  #failed(error: Error): void {
    if (hasSubject(error)) {
      if (error.operation === 'subscription') this.#watcher.refused(error, error.subject);
      else this.#watcher.dropped(error.subject, error);
    } else if (TOO_MANY.test(error.message)) {
      this.#limitError = error;
      if (this.#isRenewing) this.#watcher.refused(error);
    }
  }

  #reconnected(): void {
    this.#isConnected = true;
    this.#isRenewing = true;
    void this.limitErrorUntil(this.seen()).then(() => {
      this.#isRenewing = false;
    });
    this.#watcher.up();
  }

  #disconnected(): void {
    this.#isConnected = false;
    this.#readBytes = this.#writtenBytes;
    this.#watcher.down();
  }

  #end(): void {
    if (this.isOver) return;
    this.#isConnected = false;
    this.stop();
    this.#watcher.over();
  }

  #confirmWritten(): void {
    const written = this.#writtenBytes;
    this.#askedAtBytes = written;
    const read = () => {
      this.#readBytes = Math.max(this.#readBytes, written);
    };
    // After a lost connection, the NATS client no longer holds the bytes.
    this.connection.flush().then(read, read);
  }
}

/** True for an error about the permissions of the user. */
function hasSubject(
  error: Error,
): error is Error & { readonly operation: unknown; readonly subject: string } {
  return 'operation' in error && 'subject' in error && typeof error.subject === 'string';
}

export type NatsInbox = ReturnType<typeof natsInbox>;

/**
 * The subscription for replies and for the parts of requests. The server may refuse it at any time,
 * as after a change of permissions. The NATS client then drops it permanently, so the inbox
 * subscribes again. `refused` is called in that case, since the expected replies are lost.
 */
export function natsInbox(
  link: NatsLink,
  prefix: string,
  arrived: (name: string, message: NatsMessage) => void,
  refused: (cause: Error) => void,
) {
  let end = () => {};
  let refusal: Error | null = null;
  let isSubscribing = false;
  /** Subscribes. Resolves to the error of the server, or to null. */
  const listen = async (): Promise<Error | null> => {
    let latest: Error | null = null;
    isSubscribing = true;
    try {
      const subscription = link.connection.subscribe(`${prefix}*`, {
        callback: (error, message) => {
          if (error === null) return arrived(message.subject.slice(prefix.length), message);
          latest = error;
          refusal = error;
          refused(error);
        },
      });
      end = () => subscription.unsubscribe();
      refusal = (await link.limitErrorUntil(link.confirmed())) ?? latest;
      return refusal;
    } finally {
      isSubscribing = false;
    }
  };
  return {
    prefix,
    listen,
    /**
     * Returns null while the inbox's subscription works. Otherwise it returns the error, and tries
     * to subscribe again so that later requests can succeed.
     */
    failure: (): TransportDownError | null => {
      if (refusal === null) return null;
      const error = new TransportDownError(link.server, 'no', { cause: refusal });
      // A draining connection accepts no subscription.
      if (!isSubscribing) listen().catch(() => {});
      return error;
    },
    close: () => {
      if (!link.connection.isClosed()) end();
    },
  };
}
