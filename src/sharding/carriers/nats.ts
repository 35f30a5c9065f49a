import { InvalidShardingOptionError, TransportClosedError } from '../../errors/sharding.ts';
import { systemClock } from '../../system/clock.ts';
import { systemRandom } from '../../system/random.ts';
import {
  CarriedTransport,
  TRANSPORT_OPTIONS,
  type TransportOptions,
} from '../transport/carried-transport.ts';
import { checkOptionNames } from '../transport/options.ts';
import { markRejection } from '../transport/send-errors.ts';
import { NatsCarrier } from './nats/carrier.ts';
import { connectToNats, type NatsConnection, type NatsServerOptions } from './nats/connection.ts';
import { checkPrefix } from './nats/subjects.ts';

export interface NatsTransportOptions extends TransportOptions, NatsServerOptions {
  /**
   * Prefix of the subjects: requests go to `<prefix>.shard.<shard>`. Services on the same NATS
   * server need different prefixes, unless they share their shards. Default: `chartmesh`.
   */
  readonly prefix?: string | undefined;
  /** Prefix of the subjects for replies. Default: `_INBOX`. */
  readonly inboxPrefix?: string | undefined;
  /**
   * An existing connection of `@nats-io/transport-node`, instead of `servers`. Use this for all
   * other options of that package. The transport does not close the connection.
   *
   * Create it with `maxReconnectAttempts: -1`, `ignoreAuthErrorAbort: true` and
   * `pingInterval: 5_000`. Otherwise the client gives up after ten attempts or two refused logins,
   * and needs minutes to notice a hanging server. Do not set `noEcho`, or the process cannot reach
   * its own shards. Such a connection forgets the servers that are down when it starts.
   */
  readonly connection?: NatsConnection | undefined;
}

const SERVER_OPTIONS = ['servers', 'user', 'pass', 'token'] as const;
const OPTIONS = [...SERVER_OPTIONS, 'prefix', 'inboxPrefix', 'connection'];

/**
 * A transport for nodes and clients on many machines, over a NATS server or a NATS cluster.
 * Resolves once connected. Reconnects without limit after a lost connection.
 *
 * It needs the package `@nats-io/transport-node`, and no chartmesh cluster. The call rejects with
 * `TransportDownError` if no server answers, or if the account may not subscribe to the inbox.
 *
 * `clusterSecret` and `tls` of a node do not protect these messages. The server reads them, and
 * every client that may publish can send requests and replies. Use a `connection` with TLS, and
 * give the accounts permissions for these subjects:
 *
 * - `<prefix>.shard.<shard>`: requests, for the queue group `owners`.
 * - `<prefix>.cancel.<shard>`: cancellations.
 * - `<inboxPrefix>.<32 hex digits>.<...>`: replies, and the parts of large messages.
 *
 * The messages are not compatible with clstr-go; on a shared server, use different prefixes. A
 * message above the server's `max_payload` (1 MiB by default) is sent in parts, once a node has
 * agreed to receive it. It fails with `NoShardSubscriberError` if none does within 10 s. Each end
 * buffers up to 68 MB of parts.
 *
 * Failures have these effects:
 *
 * - When the connection is lost, new requests fail at once with `TransportDownError`, and pending
 *   ones do so with `delivered: 'maybe'`. The transport reconnects with a backoff of 50 ms to 5 s,
 *   and renews its subscriptions. `node.started` waits for a connection. Replies are queued and
 *   sent later; requests are not.
 * - A hanging server is noticed after 10 to 15 s. Until then requests time out. When 64 MiB wait
 *   for a slow server, requests fail with `ShardOverloadedError`, and replies are dropped.
 * - When a node dies, the requests that it was handling time out. Later ones fail with
 *   `NoShardSubscriberError`, unless another node has the shard. A tool that subscribes to all
 *   subjects counts as a receiver, so that they time out instead.
 * - A node needs two subscriptions for each shard, and one more. If that exceeds
 *   `max_subscriptions`, or the permission for a shard is withdrawn, the node stops, and `run()`
 *   rejects with `SubscribeError`.
 * - Without the permission to publish, requests fail with `TransportDownError`, and replies are
 *   lost with a warning. Without the permission for the inbox, requests fail in the same way until
 *   it returns.
 *
 * @example
 * ```ts
 * import { Client, natsTransport } from 'chartmesh/sharding';
 *
 * const transport = await natsTransport({ servers: ['127.0.0.1:4222'], prefix: 'orders' });
 * const client = new Client({ transport, numShards: 64 });
 * const reply = await client.requestKey('tenant-1', 'echo', 'hello');
 * console.log(Buffer.from(reply).toString());
 * await transport.close();
 * ```
 *
 * @throws InvalidShardingOptionError, MissingPackageError, TransportDownError, TransportClosedError
 */
export function natsTransport(options: NatsTransportOptions = {}): Promise<CarriedTransport> {
  return markRejection(connected(options));
}

async function connected(options: NatsTransportOptions): Promise<CarriedTransport> {
  checkOptionNames(options, [...OPTIONS, ...TRANSPORT_OPTIONS]);
  const { servers, user, pass, token, connection, ...others } = options;
  const { prefix = 'chartmesh', inboxPrefix = '_INBOX', ...transportOptions } = others;
  checkPrefix('prefix', prefix);
  checkPrefix('inboxPrefix', inboxPrefix);
  checkServers(servers);
  const server = { servers, user, pass, token };
  if (connection && SERVER_OPTIONS.some((name) => server[name] !== undefined)) {
    const text = 'connection cannot be given together with servers, user, pass or token';
    throw new InvalidShardingOptionError(text);
  }
  if (connection !== undefined && typeof connection?.isClosed !== 'function') {
    throw new InvalidShardingOptionError('connection must be a connection to NATS', connection);
  }
  if (connection?.isClosed()) throw new TransportClosedError();
  const connectedTo = connection ?? (await connectToNats(server));
  const isOwn = connection === undefined;
  try {
    const { clock = systemClock } = transportOptions;
    const inbox = `${inboxPrefix}.${Buffer.from(systemRandom.bytes(16)).toString('hex')}.`;
    const carrier = new NatsCarrier(connectedTo, isOwn, prefix, inbox, clock);
    const transport = new CarriedTransport(carrier, transportOptions);
    await carrier.listen();
    return transport;
  } catch (error) {
    if (isOwn) await connectedTo.close();
    throw error;
  }
}

/** The NATS client would read an empty list as the local server. */
function checkServers(servers: NatsServerOptions['servers']): void {
  if (servers === undefined) return;
  const all: readonly unknown[] = Array.isArray(servers) ? servers : [servers];
  if (all.length > 0 && all.every((server) => typeof server === 'string' && server !== '')) return;
  const rule = 'servers must be one or more strings like host:port';
  throw new InvalidShardingOptionError(rule, servers);
}
