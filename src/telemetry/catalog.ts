/** Every metric. The reference is generated from these tables and their comments. */

/** Durations on this node, in seconds. */
export const HISTOGRAMS = {
  /**
   * `to` is `actor`, `entity` or `shard`. `outcome` is `ok`, or the reason or code of the error,
   * which is then also in `error.type`.
   */
  'chartmesh.ask.duration': {
    unit: 's',
    description: 'Asks of this node, until their answer or failure',
    attributes: ['to', 'entity', 'outcome'],
  },
  'chartmesh.heartbeat.rtt': {
    unit: 's',
    description: 'Round-trip time to a node, measured at each heartbeat',
    attributes: [],
  },
  'chartmesh.delay.lateness': {
    unit: 's',
    description: 'Between the due time of a delay of an entity and its event',
    attributes: ['entity'],
  },
  /** `outcome` is `ok`, or the reason or code of the error, which is then also in `error.type`. */
  'chartmesh.store.duration': {
    unit: 's',
    description: 'Calls of the store of entities, with the wait for others',
    attributes: ['operation', 'outcome'],
  },
  'chartmesh.step.wait': {
    unit: 's',
    description: 'The wait of an attempt for its permit',
    attributes: ['entity', 'step'],
  },
} as const;

/** Histograms of the calls of services, in seconds, by OpenTelemetry's conventions for RPC. */
export const RPC_HISTOGRAMS = {
  'rpc.client.call.duration': {
    unit: 's',
    description: 'Measures the duration of an outgoing Remote Procedure Call (RPC).',
    attributes: ['rpc.system.name', 'rpc.method', 'rpc.status_code', 'error.type'],
  },
  'rpc.server.call.duration': {
    unit: 's',
    description: 'Measures the duration of an incoming Remote Procedure Call (RPC).',
    attributes: ['rpc.system.name', 'rpc.method', 'rpc.status_code', 'error.type'],
  },
} as const;

/** Totals of this node. */
export const COUNTERS = {
  'chartmesh.peer.transitions': {
    unit: '{transition}',
    description: 'Transitions of the peer charts',
    attributes: ['from', 'to'],
  },
  'chartmesh.link.bytes': {
    unit: 'By',
    description: 'Bytes between nodes, without TLS',
    attributes: ['direction'],
  },
  'chartmesh.link.records': {
    unit: '{record}',
    description: 'Records between nodes',
    attributes: ['direction'],
  },
  'chartmesh.message.dead': {
    unit: '{message}',
    description: 'Messages without a receiver',
    attributes: ['reason'],
  },
  'chartmesh.message.unknown': {
    unit: '{message}',
    description: 'Skipped messages of later releases',
    attributes: [],
  },
  'chartmesh.reply.dropped': {
    unit: '{reply}',
    description: 'Answers dropped because a queue was full',
    attributes: [],
  },
  /** `outcome` is `retried` or `final`. */
  'chartmesh.step.failures': {
    unit: '{attempt}',
    description: 'Failed attempts of steps on this node',
    attributes: ['entity', 'step', 'outcome'],
  },
} as const;

/** Current values of this node. */
export const GAUGES = {
  'chartmesh.node.count': {
    unit: '{node}',
    description: 'Known other nodes',
    attributes: ['state'],
  },
  'chartmesh.link.store': {
    unit: '{link}',
    description: 'Links to nodes through the store',
    attributes: [],
  },
  'chartmesh.outbox.bytes': {
    unit: 'By',
    description: 'Messages that wait for other nodes',
    attributes: [],
  },
  /** A series has either `entity` or `service`. */
  'chartmesh.shard.owned': {
    unit: '{shard}',
    description: 'Shards that this node serves',
    attributes: ['entity', 'service'],
  },
  /** `queue` is the name of a `limit`, or of a step with `concurrency`. */
  'chartmesh.step.queued': {
    unit: '{step}',
    description: 'Steps that wait for a permit on this node',
    attributes: ['queue'],
  },
  'chartmesh.entity.active': {
    unit: '{entity}',
    description: 'Entities that run on this node',
    attributes: ['entity'],
  },
  'chartmesh.entity.instances': {
    unit: '{entity}',
    description: 'Entities that run on this node, by state',
    attributes: ['entity', 'state'],
  },
} as const;

/**
 * These gauges are counted in the store, so they include sleeping entities and survive restarts.
 * **Each node that serves a kind reports the same numbers: take their maximum, never their sum.**
 *
 * A node caches a count for twenty times as long as its query took, and for at most 30 s. This also
 * applies to `doctor`, `ls` and the page. `late` and `stuck` look at no more than 100,000 entities
 * and 10,000 messages, and leave out halted and unreadable entities.
 */
export const STORE_GAUGES = {
  /**
   * An entity in `keepAwake` that fails to start is counted from 10 s after its kind has started.
   * It has no record, so no list finds it. `doctor` names one such key, and `retry` for that key
   * prints the error.
   */
  'chartmesh.entity.halted': {
    unit: '{entity}',
    description: 'Entities that wait for retry',
    attributes: ['entity'],
  },
  /**
   * An entity is counted only after a node has tried to load it. To find all of them, run
   * `chartmesh check`.
   */
  'chartmesh.entity.unreadable': {
    unit: '{entity}',
    description: 'Records that are incompatible with their machine',
    attributes: ['entity'],
  },
  'chartmesh.entity.dead_letters': {
    unit: '{message}',
    description: 'Refused messages',
    attributes: ['entity'],
  },
  /**
   * A delay is late when it is 10 s overdue, and a message or post when it has waited for a minute.
   * The gauge misses the delays of an entity with an unfinished invocation. It includes a post from
   * plain SQL whose `cluster` has never served a kind from the store.
   */
  'chartmesh.entity.late': {
    unit: '{entity}',
    description: 'Entities with a late delay or message',
    attributes: ['entity'],
  },
  /**
   * This count needs a scan of the kind, which runs only if its `version` is 2 or higher. The gauge
   * is missing until the first scan ends, and may be many minutes old with a million entities.
   */
  'chartmesh.entity.outdated': {
    unit: '{entity}',
    description: 'Records of older versions',
    attributes: ['entity'],
  },
  /**
   * Finished entities are left out. An entity whose state value exceeds 2,000 bytes of JSON, some
   * 50 parallel regions, is in no count by state and is never stuck: find it with `--state` and
   * `--older`.
   */
  'chartmesh.entity.stuck': {
    unit: '{entity}',
    description: 'Beyond the time that the state declares',
    attributes: ['entity', 'state'],
  },
  'chartmesh.feed.waiting': {
    unit: '{step}',
    description: 'Entries that a feed has yet to process',
    attributes: ['entity', 'feed'],
  },
  'chartmesh.feed.lag': {
    unit: 's',
    description: 'The age of the oldest entry that a feed has yet to process',
    attributes: ['entity', 'feed'],
  },
  /**
   * This gauge is reported by the nodes that serve other kinds of the same store. It is 1 for a
   * kind with messages but no entities, such as a misspelt one.
   */
  'chartmesh.entity.unserved': {
    unit: '{entity}',
    description: 'Entities of a kind without a node',
    attributes: ['entity'],
  },
  /**
   * This gauge is 1 if the store does not answer within 3 s, and the other gauges then keep their
   * last values. A node that has stopped a kind, or was drained, reports 1 here, and 0 for the
   * other gauges of that kind.
   */
  'chartmesh.entity.uncounted': {
    unit: '{kind}',
    description: 'The store returns no statistics',
    attributes: ['entity'],
  },
} as const;

const METRICS = { ...HISTOGRAMS, ...RPC_HISTOGRAMS, ...COUNTERS, ...GAUGES, ...STORE_GAUGES };

export type MetricName = keyof typeof METRICS;

/** The options with which OpenTelemetry creates the instrument. */
export function optionsOf(name: MetricName): { description: string; unit: string } {
  const { description, unit } = METRICS[name];
  return { description, unit };
}
