/** The options of `Cluster.start`, and their check. */
import * as v from 'valibot';
import { InvalidClusterConfigError, preview } from '../../errors.ts';
import { FIXED, LIMITS, LISTING, type Limits } from '../../limits.ts';
import { isLoopback } from '../../membership/address.ts';
import type { PhiOptions } from '../../membership/phi.ts';
import type { NodeConfig } from '../../node/charts/node-config.ts';
import type { ClusterStore, Logger } from '../../ports.ts';
import type { TlsSettings } from '../../transport/tls-settings.ts';
import { isOptionsObject, refuseUnknown } from './arguments.ts';
import { CONFIG_SCHEMA, type Inspector } from './config-schema.ts';
import { parseTls, type TlsOptions } from './tls-config.ts';

export type { Inspector } from './config-schema.ts';
export type { Pem, TlsOptions } from './tls-config.ts';

export type Secret = string | Uint8Array;

/** The options of `start`. A missing or undefined option has its default. */
export interface ClusterConfig {
  /** The name in the node id, `name@host:port`. */
  readonly nodeName: string;
  /**
   * The address to bind to. Default '0.0.0.0' (every IPv4 interface), or '::' (every interface) on
   * a host that has no external IPv4 address, and for a node with a `store` on a private IPv6
   * network.
   */
  readonly host?: string | undefined;
  /** The port to bind to. Default 4369. */
  readonly port?: number | undefined;
  /**
   * Addresses of nodes to join, as `name@host:port` or `host:port`. A string may hold several
   * addresses, separated by commas, semicolons or white space. Blank entries are skipped.
   */
  readonly seeds?: string | readonly string[] | undefined;
  /**
   * The cluster's shared secret, the same on all nodes. In a list, the first secret signs and all
   * are accepted, so that a secret can be rotated without downtime.
   */
  readonly clusterSecret?: Secret | readonly Secret[] | undefined;
  /**
   * The interval between heartbeats. Default 5,000. A node counts as down after it has been silent
   * for this interval times `heartbeatMissThreshold` (the heartbeat timeout).
   */
  readonly heartbeatIntervalMs?: number | undefined;
  /**
   * Missed heartbeats after which a node counts as down. Default 3. With 1, a single late heartbeat
   * is enough.
   */
  readonly heartbeatMissThreshold?: number | undefined;
  /**
   * The maximum backoff before the first reconnect. It doubles with each attempt. Default 1,000.
   */
  readonly reconnectBaseDelayMs?: number | undefined;
  /** The cap on the reconnect backoff. Default 30,000. */
  readonly reconnectMaxDelayMs?: number | undefined;
  /**
   * The host that other nodes dial, if it differs from the bound address, as behind NAT or in a
   * container. Default: `host`, or a detected address if `host` means every interface.
   */
  readonly advertiseHost?: string | undefined;
  /** The port that other nodes dial. Default: `port`. */
  readonly advertisePort?: number | undefined;
  /**
   * `true` encrypts connections, and is as secure as `clusterSecret`. An object with `key`, `cert`
   * and `ca` enables mutual TLS. All nodes need the same mode: nodes with and without TLS refuse
   * each other. Default: plain TCP.
   */
  readonly tls?: boolean | TlsOptions | undefined;
  /**
   * What carries the links to other nodes. 'auto' uses TCP where it works, and otherwise the
   * PostgreSQL `store`. 'store' skips TCP, and binds loopback by default. Both need a
   * `clusterSecret` or certificates, and always use TLS through the store. A node with 'tcp'
   * accepts no such link. Default: 'tcp' for a node, and 'auto' for a guest that can use it.
   */
  readonly links?: 'tcp' | 'auto' | 'store' | undefined;
  /** Nodes with different cluster names refuse each other. Default 'default'. */
  readonly clusterName?: string | undefined;
  /** The longest time that `start` waits for the seeds. Default 3,000. */
  readonly joinTimeoutMs?: number | undefined;
  /** The longest time that `stop` takes. Default 2,000. */
  readonly leaveTimeoutMs?: number | undefined;
  /**
   * How long this node keeps its entities while it does not renew its lease in the store, as when
   * its event loop is blocked. Default 4,000; from 2,000 to 600,000. A longer lease also delays the
   * takeover after a machine has failed. Nodes may have different values.
   */
  readonly leaseMs?: number | undefined;
  /**
   * The memory for idle entities on this node, by an estimate of their heap. Beyond it the least
   * recently used ones are unloaded. Default: a quarter of the heap limit, at most 256 MiB.
   */
  readonly entityCacheBytes?: number | undefined;
  /**
   * A name such as 'production' or 'staging', which each store of this node keeps at first use. A
   * node with another environment, or with none, then refuses that store and any copy of it, until
   * `chartmesh adopt` changes the name.
   */
  readonly environment?: string | undefined;
  /**
   * Delays nodeUp for flapping nodes. Default true. If a node goes up or down more than five times
   * in a minute, its next nodeUp comes after 1, 2, 4 ... 60 s, provided that it is still connected.
   * Queries and `connectedNodes$` show the node without delay.
   */
  readonly flapDamping?: boolean | undefined;
  /**
   * Enables the phi accrual failure detector, which derives each node's heartbeat timeout from its
   * heartbeats. Default false. The timeout is their mean interval, plus `acceptablePauseMs`
   * (default 3,000), plus a few standard deviations of at least `minStdDevMs` (default 100): a node
   * is down when phi reaches `threshold` (default 8, from 1 to 16).
   */
  readonly phiAccrual?: boolean | Partial<PhiOptions> | undefined;
  /**
   * By default (false), guests can only read, send and ask. If true, they may also start, stop,
   * name and link actors of this node, and retry, repair or forget its entities.
   */
  readonly guestsMayManage?: boolean | undefined;
  /**
   * Default false. With true, the node collects V8's young generation whenever the memory outside
   * of the heap has grown by 4 to 32 MiB. That speeds up large messages. The process must have been
   * started with `--expose-gc`; otherwise the node warns, and collects nothing.
   */
  readonly collectGarbage?: boolean | undefined;
  /**
   * Additional field names whose values `npx chartmesh show` redacts. Common names such as
   * `password`, `token` and `email` are always redacted.
   */
  readonly secretNames?: readonly string[] | undefined;
  /**
   * With 'keep', a `start` of a node that is starting or running resolves when that node has
   * started, and ignores the other options. That suits code that a development server runs again
   * after each save. Default: it rejects with `ClusterAlreadyStartedError`.
   */
  readonly ifRunning?: 'keep' | undefined;
  /**
   * Stops the node on SIGTERM and SIGINT. Default false. Unless the application has its own
   * listener for the signal, running HTTP requests get up to 4 s to finish first, and the process
   * exits after the stop. A second signal ends the process at once.
   */
  readonly stopOnSignals?: boolean | undefined;
  /**
   * Gets each event of `events$` as a line of text. By default a node prints to stderr only the
   * failures of entities and their stores, and lost nodes if it has a `store`. `false` turns that
   * off.
   */
  readonly logger?: Logger | false | undefined;
  /**
   * Receives the inspection events of the node's charts, of its entities, and of the XState actors
   * of `spawn` and `actorHandler` with their children, like the option `inspect` of XState. Those
   * of entities are redacted: see `secretNames`.
   */
  readonly inspect?: Inspector | undefined;
  /** Overrides individual limits, as in `{ maxNodes: 4_096 }`. Default: the values of `LIMITS`. */
  readonly limits?: { readonly [K in keyof Limits]?: number | undefined } | undefined;
}

/** The options of `start` with a store, in which case all other options have defaults. */
export interface StoreClusterConfig extends Omit<ClusterConfig, 'nodeName'> {
  /**
   * Stores the cluster's entities and the addresses of its nodes, but no secret. With a store,
   * `port` defaults to the first free port from 4369. `host` defaults to '127.0.0.1' unless the
   * store is PostgreSQL and the node has a `clusterSecret` or certificates. Without a secret or
   * certificates, `host` must be a loopback address.
   *
   * `start` rejects with the reason `store` if it cannot read the store. Once the node is running,
   * its TCP links do not depend on the store.
   */
  readonly store: ClusterStore;
  /**
   * The name in the node id, `name@host:port`. Default 'node'. With `links` and without
   * certificates the default has a random suffix, since instances may have equal addresses.
   */
  readonly nodeName?: string | undefined;
}

/** The checked configuration: the part of the node, and the part of the facade. */
export interface ResolvedConfig extends NodeConfig {
  /** Null: plain TCP. */
  readonly tls: TlsSettings | null;
  readonly secretNames: readonly string[];
  readonly stopOnSignals: boolean;
  readonly logger: Logger | false | undefined;
  readonly inspect: Inspector | undefined;
}

export interface ParseOptions {
  readonly allowPortZero?: boolean;
  /** The bind address to use if `host` is not set. */
  readonly defaultHost?: string | undefined;
  readonly isGuest?: boolean | undefined;
}

const OPTION_NAMES = [...Object.keys(CONFIG_SCHEMA), 'tls'];

const SCHEMA = v.object(CONFIG_SCHEMA);

/** Throws InvalidClusterConfigError. Its reason names the option, the value and the rule. */
export function parseConfig(input: unknown, options: ParseOptions = {}): ResolvedConfig {
  if (!isOptionsObject(input)) {
    throw new InvalidClusterConfigError(`expected an options object, got ${preview(input)}`);
  }
  refuseUnknown('option', input, OPTION_NAMES);
  const limits: unknown = Reflect.get(input, 'limits');
  if (isOptionsObject(limits)) refuseUnknown('limit', limits, Object.keys(LIMITS));

  // Read by name: inherited options and getters count, and a missing option is undefined.
  const values = Object.fromEntries(OPTION_NAMES.map((name) => [name, Reflect.get(input, name)]));
  const isNameGiven = values.nodeName !== undefined && values.nodeName !== null;
  if (values.store !== undefined) values.nodeName ??= 'node';
  const isHostGiven = values.host !== undefined && values.host !== null;
  values.host ??= options.defaultHost;
  // Port 0, a free port from the system, is for tests: no seed list can name the node.
  const isFreePort = values.port === 0 && options.allowPortZero === true;
  if (isFreePort) values.port = undefined;
  const parsed = v.safeParse(SCHEMA, values, { abortEarly: true });
  if (!parsed.success) throw new InvalidClusterConfigError(reasonOf(parsed.issues[0]));

  const { clusterSecret, advertiseHost, advertisePort, logger, inspect, ...rest } = parsed.output;
  const tls = parseTls(Reflect.get(input, 'tls'));
  const silenceLimitMs = rest.heartbeatIntervalMs * rest.heartbeatMissThreshold;
  const port = isFreePort ? 0 : rest.port;
  const { isGuest = false } = options;
  const config = { ...rest, port, silenceLimitMs, tls, secrets: clusterSecret ?? [], isGuest };
  const { store = null } = rest;
  const links = rest.links ?? (isGuest && store !== null && isProven(config) ? 'auto' : 'tcp');
  // A certificate may name its node, and would not match a name with a suffix.
  const hasNameSuffix = links !== 'tcp' && !isNameGiven && tls?.kind !== 'certificates';
  const isLocal =
    (links === 'store' && !isGuest) ||
    (store !== null && !(store.spansMachines && isProven(config)));
  const host = isLocal && !isHostGiven ? '127.0.0.1' : rest.host;
  // A forwarded port leads to one port of the node, so `advertisePort` ends the search, too.
  const isPortSought =
    store !== null && !isFreePort && (values.port ?? advertisePort) === undefined;
  const lastPort = isPortSought ? port + LISTING.ports - 1 : port;
  const resolved = {
    ...config,
    host,
    lastPort,
    links,
    hasNameSuffix,
    store,
    advertiseHost,
    advertisePort,
    logger,
    inspect,
  };
  refuseContradictions(resolved);
  return resolved;
}

/** Whether other nodes have to prove that they belong to the cluster. */
export function isProven({ secrets, tls }: Pick<ResolvedConfig, 'secrets' | 'tls'>): boolean {
  return secrets.length > 0 || tls?.kind === 'certificates';
}

const SECRETS_SCHEMA = v.object({ clusterSecret: CONFIG_SCHEMA.clusterSecret.wrapped });

/** Applies the rules of `clusterSecret` to new secrets. */
export function parseSecrets(input: unknown): readonly Uint8Array[] {
  const parsed = v.safeParse(SECRETS_SCHEMA, { clusterSecret: input }, { abortEarly: true });
  if (!parsed.success) throw new InvalidClusterConfigError(reasonOf(parsed.issues[0]));
  return parsed.output.clusterSecret;
}

function refuseContradictions(config: ResolvedConfig): void {
  if (config.links !== 'tcp' && (config.store === null || !isProven(config))) {
    const missing = config.store === null ? 'the option store' : 'a clusterSecret, or certificates';
    throw new InvalidClusterConfigError(`links: '${config.links}' needs ${missing}`);
  }
  if (config.isGuest && config.seeds.length === 0 && config.store === null) {
    throw new InvalidClusterConfigError('seeds must name a node: a guest cannot be alone');
  }
  if (config.store !== null && !isProven(config) && !isLoopback(config.host)) {
    throw new InvalidClusterConfigError(
      `host must be a loopback address for a node with a store and no secret, got ${preview(config.host)}: ` +
        'give all nodes the same clusterSecret, or certificates',
    );
  }
  const { reconnectBaseDelayMs: base, reconnectMaxDelayMs: max } = config;
  if (base > max) {
    throw new InvalidClusterConfigError(
      `reconnectBaseDelayMs must not exceed reconnectMaxDelayMs, got ${base} and ${max}`,
    );
  }
  const { heartbeatIntervalMs: interval, heartbeatMissThreshold: threshold } = config;
  if (config.silenceLimitMs > FIXED.maxTimerMs) {
    throw new InvalidClusterConfigError(
      `heartbeatIntervalMs x heartbeatMissThreshold must be at most ${FIXED.maxTimerMs}, ` +
        `got ${interval} x ${threshold}`,
    );
  }
}

function reasonOf(issue: v.BaseIssue<unknown>): string {
  const keys = issue.path?.map((item) => item.key) ?? [];
  const field = keys
    .map((key, index) => (typeof key === 'number' ? `[${key}]` : `${index > 0 ? '.' : ''}${key}`))
    .join('');
  // Errors end up in logs: the message must not show a secret.
  if (keys[0] === 'clusterSecret') return `${field} ${issue.message}`;
  const advice = Number.isNaN(issue.input) ? ' (a non-numeric string converted to a number)' : '';
  return `${field} ${issue.message}, got ${preview(issue.input)}${advice}`;
}
