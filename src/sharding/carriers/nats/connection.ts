/** Loads the NATS client on first use, and makes the client reconnect without limit. */
import { MissingPackageError, TransportDownError } from '../../../errors/sharding.ts';
import { systemClock } from '../../../system/clock.ts';
import { systemRandom } from '../../../system/random.ts';

/**
 * The parts of `@nats-io/transport-node` that chartmesh uses, declared here so that the package
 * stays optional.
 */
export interface NatsConnection {
  /** The server's info. Undefined while disconnected. */
  readonly info?: { readonly max_payload: number; readonly headers?: boolean };
  publish(subject: string, payload?: Uint8Array, options?: { reply?: string }): void;
  subscribe(
    subject: string,
    options: {
      queue?: string;
      callback: (error: Error | null, message: NatsMessage) => void;
    },
  ): NatsSubscription;
  /** Resolves once the server has read all earlier messages. */
  flush(): Promise<void>;
  status(): AsyncIterable<{ readonly type: string; readonly error?: Error }>;
  /** Resolves when the connection has ended for good. */
  closed(): Promise<unknown>;
  close(): Promise<void>;
  isClosed(): boolean;
  getServer(): string;
}

export interface NatsMessage {
  readonly subject: string;
  readonly reply?: string;
  readonly data: Uint8Array;
  readonly headers?: { readonly code: number; get?(name: string): string };
}

export interface NatsSubscription {
  unsubscribe(): void;
  /** Unsubscribes. Resolves once the last pending message has been delivered. */
  drain(): Promise<void>;
}

export interface NatsServerOptions {
  /**
   * The addresses of the NATS servers. If one begins with `tls://`, all connections require TLS.
   * An address must not contain a login or a comma. Default: `127.0.0.1:4222`.
   */
  readonly servers?: string | readonly string[] | undefined;
  /** The user name for authenticating with the server. Default: none. */
  readonly user?: string | undefined;
  /** The password of `user`. */
  readonly pass?: string | undefined;
  /** An authentication token, instead of `user` and `pass`. Default: none. */
  readonly token?: string | undefined;
}

const PACKAGE = '@nats-io/transport-node';

/** Timeout for connecting to one server. */
const CONNECT_TIMEOUT_MS = 5_000;
/** The ping interval. The NATS client closes the connection after two unanswered pings. */
const PING_INTERVAL_MS = 5_000;
/** Maximum connection attempts at the start, to find an order whose first server answers. */
const MAX_ROUNDS = 3;
const MIN_REDIAL_MS = 50;
const MAX_REDIAL_MS = 5_000;

/** @throws MissingPackageError, TransportDownError */
export async function connectToNats(options: NatsServerOptions): Promise<NatsConnection> {
  const { servers = '127.0.0.1:4222', user, pass, token } = options;
  const { connect } = await import('@nats-io/transport-node').catch((cause: unknown) => {
    throw new MissingPackageError(PACKAGE, { cause });
  });
  const common = {
    ...(user === undefined ? {} : { user }),
    ...(pass === undefined ? {} : { pass }),
    ...(token === undefined ? {} : { token }),
    // The NATS client ignores the scheme, and would send the login in plaintext.
    ...([servers].flat().some((server) => /^\s*tls:/i.test(server)) && { tls: {} }),
    timeout: CONNECT_TIMEOUT_MS,
    pingInterval: PING_INTERVAL_MS,
    maxReconnectAttempts: -1,
    // A server may refuse all clients for a while, as during a change of passwords.
    ignoreAuthErrorAbort: true,
  };
  let order = shuffled([servers].flat());
  try {
    for (let round = 1; ; round += 1) {
      const redials = new ReconnectDelay();
      const connection = await connect({
        ...common,
        servers: order,
        noRandomize: order.length > 1,
        reconnectDelayHandler: () => redials.delayMs(),
      });
      const failed = redials.attempts - 1;
      if (failed === 0 || round === MAX_ROUNDS) {
        redials.connected();
        void redials.watch(connection.status());
        return connection;
      }
      // The NATS client has dropped the servers that failed, and would never try them again. It
      // keeps the whole list only if the first server answers, so reconnect with the working server
      // first.
      await connection.close();
      order = [...order.slice(failed), ...order.slice(0, failed)];
    }
  } catch (cause) {
    throw new TransportDownError(`NATS at ${[servers].flat().join(', ')}`, 'no', { cause });
  }
}

/** Shuffles the servers, to spread the clients of a service over all of them. */
function shuffled(servers: readonly string[]): string[] {
  const keyed = servers.map((server) => ({ server, rank: systemRandom.float() }));
  return keyed.sort((a, b) => a.rank - b.rank).map(({ server }) => server);
}

/** Delays between connection attempts. They grow with the length of the outage, up to a limit. */
class ReconnectDelay {
  attempts = 0;
  #outageSince: number | null = null;

  /** Called by the NATS client before each attempt, and again after each delay. */
  delayMs(): number {
    const now = systemClock.now();
    this.attempts += 1;
    this.#outageSince ??= now;
    const longest = Math.min(MAX_REDIAL_MS, MIN_REDIAL_MS + (now - this.#outageSince) / 2);
    return longest * (0.5 + systemRandom.float() / 2);
  }

  connected(): void {
    this.#outageSince = null;
  }

  async watch(statuses: AsyncIterable<{ readonly type: string }>): Promise<void> {
    for await (const { type } of statuses) if (type === 'reconnect') this.connected();
  }
}
