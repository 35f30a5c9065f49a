import { InvalidShardingOptionError, TransportClosedError } from '../../errors/sharding.ts';
import { systemClock } from '../../system/clock.ts';
import { systemRandom } from '../../system/random.ts';
import {
  CarriedTransport,
  TRANSPORT_OPTIONS,
  type TransportOptions,
} from '../requests/carried-transport.ts';
import { checkOptionNames } from '../requests/options.ts';
import { markRejection } from '../requests/send-errors.ts';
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
   * `pingInterval: 5_000`. Otherwise the NATS client gives up after ten attempts to reconnect or
   * two refused logins, and needs minutes to notice a hanging server. Do not set `noEcho`, or the
   * process cannot reach its own shards. Such a connection does not later try the servers that were
   * down when it was created.
   */
  readonly connection?: NatsConnection | undefined;
}

const SERVER_OPTIONS = ['servers', 'user', 'pass', 'token'] as const;
const OPTIONS = [...SERVER_OPTIONS, 'prefix', 'inboxPrefix', 'connection'];

/**
 * Creates a transport for nodes and clients on many hosts, over a NATS server or a NATS cluster.
 * The promise resolves once the transport is connected. After a lost connection, the transport
 * keeps trying to reconnect.
 *
 * It needs the package `@nats-io/transport-node`, and no chartmesh cluster. The call rejects with
 * `TransportDownError` if no server answers, or if the account may not subscribe to the NATS
 * subjects for replies (see `inboxPrefix`).
 *
 * The `clusterSecret` and `tls` of a node do not protect these messages, so use `tls://`
 * addresses, and restrict the permissions of the NATS accounts.
 *
 * See `docs/reference/transports.md` for the subjects, large messages, and the effects of failures.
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
  // The NATS client would drop a login, and all but one address of a list in one string. The error
  // does not quote the address, which may contain a password.
  if (all.some((server) => /[@,]/.test(String(server)))) {
    throw new InvalidShardingOptionError(
      'an address in servers must not contain a login or a comma. Pass a login as the options user and pass, or as token, and several addresses as an array',
    );
  }
  if (all.length > 0 && all.every((server) => typeof server === 'string' && server !== '')) return;
  const rule = 'servers must be one or more strings like host:port';
  throw new InvalidShardingOptionError(rule, servers);
}
