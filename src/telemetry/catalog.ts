/** Every metric. The reference is generated from these tables and their comments. */

/** Durations on this node, in seconds. */
export const HISTOGRAMS = {
  /**
   * The time from sending an ask on this node until its reply or failure. `to` is `actor`, `entity`
   * or `shard`. `outcome` is `ok`, or the reason or code of the error, which is then also in
   * `error.type`.
   */
  'chartmesh.ask.duration': {
    unit: 's',
    description: 'The time from sending an ask on this node until its reply or failure',
    attributes: ['to', 'entity', 'outcome'],
  },
  'chartmesh.heartbeat.rtt': {
    unit: 's',
    description: 'Round-trip time to a node, measured at each heartbeat',
    attributes: [],
  },
  /** How long after its due time an entity's delay has fired. */
  'chartmesh.delay.lateness': {
    unit: 's',
    description: 'How long after its due time a delay of an entity has fired',
    attributes: ['entity'],
  },
  /**
   * The duration of a call to the store, including the time that it waits behind other calls.
   * `outcome` is `ok`, or the reason or code of the error, which is then also in `error.type`.
   */
  'chartmesh.store.duration': {
    unit: 's',
    description: 'The duration of a call to the store, including its wait behind other calls',
    attributes: ['operation', 'outcome'],
  },
  /** How long an attempt of a step has waited for its permit. */
  'chartmesh.step.wait': {
    unit: 's',
    description: 'How long an attempt of a step has waited for its permit',
    attributes: ['entity', 'step'],
  },
  /** How long an item of a queue has waited, from its insert until its first call. */
  'chartmesh.item.wait': {
    unit: 's',
    description: 'How long an item of a queue has waited for its first call',
    attributes: ['entity'],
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
  /** Transitions of the statecharts with which this node tracks its peers. */
  'chartmesh.peer.transitions': {
    unit: '{transition}',
    description: 'Transitions of the statecharts with which this node tracks its peers',
    attributes: ['from', 'to'],
  },
  /** Bytes exchanged with other nodes, not counting the overhead of TLS. */
  'chartmesh.link.bytes': {
    unit: 'By',
    description: 'Bytes exchanged with other nodes, not counting the overhead of TLS',
    attributes: ['direction'],
  },
  /** Records (the frames that carry messages) exchanged with other nodes. */
  'chartmesh.link.records': {
    unit: '{record}',
    description: 'Records (the frames that carry messages) exchanged with other nodes',
    attributes: ['direction'],
  },
  /** Messages that could not be delivered to an actor, and became dead letters. */
  'chartmesh.message.dead': {
    unit: '{message}',
    description: 'Messages without a receiver',
    attributes: ['reason'],
  },
  /** Messages from a later release that this node does not understand, and has skipped. */
  'chartmesh.message.unknown': {
    unit: '{message}',
    description: 'Messages from a later release that this node has skipped as unknown',
    attributes: [],
  },
  'chartmesh.ask.refused': {
    unit: '{ask}',
    description: 'Asks to actors, rooms and entities that this node has refused in an overload',
    attributes: [],
  },
  'chartmesh.reply.dropped': {
    unit: '{reply}',
    description: 'Answers dropped because a queue was full',
    attributes: [],
  },
  /** Failed attempts of steps on this node. `outcome` is `retried` or `final`. */
  'chartmesh.step.failures': {
    unit: '{attempt}',
    description: 'Failed attempts of steps on this node',
    attributes: ['entity', 'step', 'outcome'],
  },
  /**
   * Items that have left a queue on this node. `outcome` is `ok`, `duplicate`, or the reason of the
   * dead letter, such as `item_failed`.
   */
  'chartmesh.item.outcomes': {
    unit: '{item}',
    description: 'Items that have left a queue on this node',
    attributes: ['entity', 'outcome'],
  },
} as const;

/** Current values of this node. */
export const GAUGES = {
  /** The number of other nodes that this node knows. */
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
  /** The size of the messages that are queued for other nodes. */
  'chartmesh.outbox.bytes': {
    unit: 'By',
    description: 'The size of the messages that are queued for other nodes',
    attributes: [],
  },
  /**
   * Shards that this node serves. Each time series has either the attribute `entity` or `service`.
   */
  'chartmesh.shard.owned': {
    unit: '{shard}',
    description: 'Shards that this node serves',
    attributes: ['entity', 'service'],
  },
  /**
   * Steps that wait for a permit on this node. `queue` is the name of a `limit`, or of a step with
   * `concurrency`.
   */
  'chartmesh.step.queued': {
    unit: '{step}',
    description: 'Steps that wait for a permit on this node',
    attributes: ['queue'],
  },
  /** Calls that wait on this node for a slot of a replica's `concurrency`, or for its thread. */
  'chartmesh.service.waiting': {
    unit: '{call}',
    description: 'Calls of a service that wait for their start on this node',
    attributes: ['service'],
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
 * A node caches a count for twenty times as long as its query took, and for at most 30 s. The same
 * holds for the counts of `doctor`, `ls` and the console. `late` and `stuck` look at no more than
 * 100,000 entities and 10,000 messages, and leave out halted and unreadable entities.
 */
export const STORE_GAUGES = {
  /**
   * Entities that have halted after an error. An entity in `keepAwake` that fails to start is
   * counted from 10 s after its kind has started. It has no record, so no list finds it. `doctor`
   * names one such key, and `retry` for that key prints the error.
   */
  'chartmesh.entity.halted': {
    unit: '{entity}',
    description: 'Entities that have halted after an error',
    attributes: ['entity'],
  },
  /**
   * Records that are incompatible with their machine. An entity is counted only after a node has
   * tried to load it. To find all of them, run `chartmesh check`.
   */
  'chartmesh.entity.unreadable': {
    unit: '{entity}',
    description: 'Records that are incompatible with their machine',
    attributes: ['entity'],
  },
  /** Keys of a queue that wait for `resume`, because an item has no retries left. */
  'chartmesh.queue.blocked': {
    unit: '{key}',
    description: 'Keys of a queue that are blocked by an item without retries left',
    attributes: ['entity'],
  },
  /** Messages that entities have refused, and that the store keeps as dead letters. */
  'chartmesh.entity.dead_letters': {
    unit: '{message}',
    description: 'Refused messages',
    attributes: ['entity'],
  },
  /**
   * Entities with a late delay or message. A delay is late when it is 10 s overdue, and a message
   * or post when it has waited for a minute. The gauge misses the delays of an entity with an
   * unfinished invocation. It also counts a post from plain SQL with a wrong `cluster` column, that
   * is, one that names a cluster which has never served a kind from the store.
   */
  'chartmesh.entity.late': {
    unit: '{entity}',
    description: 'Entities with a late delay or message',
    attributes: ['entity'],
  },
  /**
   * Entities that are still stored with an older version of their machine. This count needs a scan
   * of the kind, which runs only if its `version` is 2 or higher. The gauge is missing until the
   * first scan ends, and may be many minutes old with a million entities.
   */
  'chartmesh.entity.outdated': {
    unit: '{entity}',
    description: 'Entities that are still stored with an older version of their machine',
    attributes: ['entity'],
  },
  /**
   * Entities that have been in a state for longer than its `meta.stuckAfterMs`. Finished entities
   * are left out. An entity whose state value exceeds 2,000 bytes of JSON (about 50 parallel
   * regions) is left out of the counts by state, and never counts as stuck. To find such an entity,
   * use the command-line flags `--state` and `--older`.
   */
  'chartmesh.entity.stuck': {
    unit: '{entity}',
    description: 'Entities that have been in a state for longer than its meta.stuckAfterMs',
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
   * Stored entities of a kind that no node serves. This gauge is reported by the nodes that serve
   * other kinds of the same store. It is 1 for a kind with messages but no entities, such as a
   * misspelt one.
   */
  'chartmesh.entity.unserved': {
    unit: '{entity}',
    description: 'Stored entities of a kind that no node serves',
    attributes: ['entity'],
  },
  /**
   * Whether the counts of a kind are unavailable. This gauge is 1 if the store does not answer
   * within 3 s, and the other gauges then keep their last values. A node that has stopped a kind,
   * or was drained, reports 1 here, and 0 for the other gauges of that kind.
   */
  'chartmesh.entity.uncounted': {
    unit: '{kind}',
    description: 'Whether the counts of a kind are unavailable (1) or available (0)',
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
