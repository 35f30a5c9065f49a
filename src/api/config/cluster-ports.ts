import { Actors } from '../../actors/actors.ts';
import type { Behaviors } from '../../actors/running/behaviors.ts';
import { InvalidClusterConfigError } from '../../errors.ts';
import type { Advertise } from '../../node/node.ts';
import type { Clock, ClusterStore, Network, Ports } from '../../ports.ts';
import {
  advertisedHost,
  defaultBindHost,
  ipv6Host,
  lastResortFor,
  systemSources,
} from '../../system/advertise.ts';
import { systemClock } from '../../system/clock.ts';
import { createCounters } from '../../system/counters.ts';
import { noFaults } from '../../system/faults.ts';
import { canCollect, heapLimitBytes, systemHeap } from '../../system/heap.ts';
import { systemKeys } from '../../system/keys.ts';
import { withoutContext } from '../../system/no-context.ts';
import { systemRandom } from '../../system/random.ts';
import { systemResolver } from '../../system/resolver.ts';
import { runtimeOf, tlsProblem } from '../../system/runtime.ts';
import { stopOnSignals } from '../../system/signals.ts';
import { printToStderr } from '../../system/stderr.ts';
import { YoungCollector } from '../../system/young-collector.ts';
import { afterMembers } from '../../transport/read-scheduler.ts';
import { tcpNetwork } from '../../transport/tcp.ts';
import { type SecureNetwork, tlsNetwork } from '../../transport/tls.ts';
import { tlsOverLinks } from '../../transport/tls-over-links.ts';
import type { TlsSettings } from '../../transport/tls-settings.ts';
import type { EncryptionPorts } from './encryption.ts';

/** The injected dependencies of a Cluster object: the real host, or a simulation in tests. */
export interface ClusterPorts extends Ports, EncryptionPorts {
  /** The actor runtime. It must not be shared between Cluster objects. */
  readonly actors: Actors;
  /** Chooses the host for the id of a node that listens on every interface. */
  readonly advertise: Advertise;
  /** Emits a process warning. The same warnings also appear in `events$`. */
  readonly warn: (message: string, code: string) => void;
  /** Prints a line of the log of a node without a `logger`. Undefined: nothing is printed. */
  readonly print?: ((line: string) => void) | undefined;
  /** Calls `stop` on SIGTERM or SIGINT, until the returned function is called. */
  readonly stopOnSignals?: ((stop: () => Promise<void>) => () => void) | undefined;
  /** Whether `port: 0`, for any free port, is accepted. It is meant for tests. */
  readonly allowPortZero: boolean;
  /** Whether the object is a guest, which does not listen. Default false. */
  readonly isGuest?: boolean | undefined;
  /**
   * Returns the bind address to use if `host` is not set. If undefined, the usual default applies.
   */
  readonly defaultHost?: ((hasStore: boolean) => string) | undefined;
  /** Returns an IPv6 address of this machine that other machines may reach. */
  readonly ipv6Host?: (() => string | undefined) | undefined;
  /** The store for entities if the option `store` is not set. It is not used for node discovery. */
  readonly storeOfKinds?: ClusterStore | undefined;
}

/** Limits the search for the own address: the node must start even with a silent name server. */
const MAX_ADVERTISE_MS = 1_000;

const runtime = runtimeOf(process.versions);

/** Received bytes may wait for the read scheduler. `afterPoll` waits until they are handled. */
const clock: Clock = {
  ...systemClock,
  afterPoll: (run) => systemClock.afterPoll(() => afterMembers(run)),
};

/** The nodes of a thread share a heap, and so one collector. */
const collector = new YoungCollector(systemHeap);

const systemAdvertise: Advertise = ({ host: bindHost, advertiseHost, seeds }, done) => {
  let isOver = false;
  const lastResort = lastResortFor(seeds, systemRandom);
  const finish = (host: string) => {
    if (isOver) return;
    isOver = true;
    systemClock.clearTimeout(timer);
    done(host);
  };
  const timer = systemClock.setTimeout(
    () => advertisedHost({ bindHost, advertiseHost, seeds: [], lastResort }, systemSources, finish),
    MAX_ADVERTISE_MS,
  );
  advertisedHost({ bindHost, advertiseHost, seeds, lastResort }, systemSources, finish);
};

/** A link serves many callers, so it must not keep the context of a `connect` or `start` call. */
function apart<TNetwork extends Network>(network: TNetwork): TNetwork {
  return {
    ...network,
    dial: (...args) => withoutContext(network.dial, ...args),
    listen: (...args) => withoutContext(network.listen, ...args),
  };
}

/** @throws InvalidClusterConfigError where each handshake would fail with a misleading reason */
function secureNetwork(tls: TlsSettings): SecureNetwork {
  const problem = tlsProblem(runtime, tls.kind === 'certificates');
  if (problem !== null) throw new InvalidClusterConfigError(problem);
  return apart(tlsNetwork(tls));
}

/** `behaviors` are for the default node. Any further node gets a registry of its own. */
export function systemPorts(behaviors?: Behaviors): ClusterPorts {
  // Bun 1.3 takes the option `onread`, but does not fill the buffer.
  const network = apart(tcpNetwork({ sharesBuffer: runtime.name === 'Node.js' }));
  return {
    actors: new Actors(behaviors),
    clock,
    random: systemRandom,
    keys: systemKeys,
    resolver: systemResolver,
    network,
    secure: (plain, tls) => (plain === network ? secureNetwork(tls) : null),
    secureStoreLinks: runtime.name === 'Node.js' ? tlsOverLinks : null,
    counters: createCounters(),
    faults: noFaults,
    collector: canCollect() ? collector : undefined,
    heapLimitBytes: heapLimitBytes(),
    advertise: systemAdvertise,
    warn: (message, code) => process.emitWarning(message, { code }),
    print: printToStderr,
    stopOnSignals,
    allowPortZero: false,
    defaultHost: (hasStore) => defaultBindHost(systemSources.interfaces(), hasStore),
    ipv6Host: () => ipv6Host(systemSources.interfaces()),
  };
}
