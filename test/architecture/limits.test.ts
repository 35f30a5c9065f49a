/** The relations between limits that their comments state. */
import { expect, test } from 'vitest';
import * as CLIENT from '../../src/client/limits.ts';
import { DURABLE } from '../../src/limits/durable.ts';
import { LINE } from '../../src/limits/line.ts';
import { MOVES } from '../../src/limits/moves.ts';
import { PRESENCE } from '../../src/limits/presence.ts';
import { ROOMS } from '../../src/limits/rooms.ts';
import { SERVICES } from '../../src/limits/services.ts';
import { SHARDING } from '../../src/limits/sharding.ts';
import { PERMITS, STEPS } from '../../src/limits/steps.ts';
import { TOPICS } from '../../src/limits/topics.ts';
import { BACKFILLS, FEEDS, HISTORY } from '../../src/limits/transitions.ts';
import { WEB, WEB_LIMITS } from '../../src/limits/web.ts';
import { CLUSTER_DEFAULTS, FIXED, LIMITS } from '../../src/limits.ts';

const { LEASE_MS, LEAVE_TIMEOUT_MS, HEARTBEAT_INTERVAL_MS } = CLUSTER_DEFAULTS;
const MIB = 2 ** 20;
/** The time after which Docker and Cloud Run kill a process. */
const KILL_MS = 10_000;
/** The default `deadlock_timeout` of PostgreSQL, and the size of one entry of its indexes. */
const [DEADLOCK_MS, INDEX_ENTRY_BYTES] = [1_000, 2_704];

const RELATIONS: readonly (readonly [reason: string, number, '<' | '<=' | '=', number])[] = [
  ['a stop ends before the process is killed', LEAVE_TIMEOUT_MS + FIXED.closingMs, '<', KILL_MS],
  [
    'the slices of the work line grow to those of services',
    LINE.sliceMs,
    '<=',
    SERVICES.maxSliceMs,
  ],
  ['a slice of calls delays no heartbeat', SERVICES.maxSliceMs, '<', HEARTBEAT_INTERVAL_MS],
  [
    'a service and a method fit into the name of a group',
    2 * SERVICES.maxNameBytes,
    '<',
    FIXED.maxActorNameBytes,
  ],
  ['a notice that is sent again causes no second gap', TOPICS.maxNotices, '<', TOPICS.maxLostRuns],

  ['an ask outlasts an unresponsive owner', LEASE_MS, '<', DURABLE.askMs],
  [
    'the shortest lease survives a renewal that times out',
    DURABLE.statementTimeoutMs,
    '<',
    DURABLE.minLeaseMs,
  ],
  ['computing a write does not cost the lease', DURABLE.maxComputeMs, '<', DURABLE.minLeaseMs],
  [
    'the server cancels a statement before the client gives up',
    DURABLE.serverTimeoutMs,
    '<',
    DURABLE.statementTimeoutMs,
  ],
  ['a body holds a record and its envelope', DURABLE.maxRecordBytes, '<', DURABLE.maxBodyBytes],
  [
    'an index entry holds a key, a `once`, a cluster and a kind',
    2 * DURABLE.maxKeyBytes + 2 * DURABLE.maxKindBytes,
    '<',
    INDEX_ENTRY_BYTES,
  ],
  [
    'an index entry holds a state, a cluster and a kind',
    DURABLE.maxStateBytes + 2 * DURABLE.maxKindBytes,
    '<',
    INDEX_ENTRY_BYTES,
  ],
  [
    'the bystanders of a crash loop survive its seven crashes',
    7,
    '<',
    STEPS.attemptsDespiteCrashes,
  ],
  [
    'a pause of writes costs no heartbeat of the permits',
    PERMITS.maxPauseMs,
    '<',
    PERMITS.heartbeatMs,
  ],

  ['a page of a history fits into a message', HISTORY.pageBytes, '<', LIMITS.maxMessageBytes],
  ["a feed's handler has as long as an ask", FEEDS.handlerMs, '=', DURABLE.askMs],
  [
    "writes on SQLite outlast a feed's handler",
    FEEDS.lockingHandlerMs,
    '<',
    DURABLE.statementTimeoutMs,
  ],
  [
    'a transaction of a feed prefetches less than 1 MiB',
    FEEDS.maxEntriesInTransaction * FEEDS.maxPrefetchedBytes,
    '<',
    MIB,
  ],
  [
    'a batch of a feed prefetches less than 16 MiB',
    FEEDS.maxBatch * FEEDS.maxPrefetchedBytes,
    '<',
    16 * MIB,
  ],
  ['a feed gives way before a deadlock is detected', FEEDS.conflictMs, '<', DEADLOCK_MS],
  ['writes win a deadlock with a backfill', BACKFILLS.lockMs, '<', DEADLOCK_MS],
  ['writes outlast an idle backfill', BACKFILLS.idleMs, '<', DURABLE.serverTimeoutMs],
  ['a backfill outlasts the lease of a dead node', LEASE_MS, '<', BACKFILLS.timeoutMs],

  ['a settled machine reaches its next owner in time', MOVES.settleMs, '<', MOVES.holdMs],
  ['a part of a state fits into a message', MOVES.partBytes, '<', LIMITS.maxMessageBytes - 32_768],
  ['a page of rooms fits into a payload', ROOMS.replyBytes, '<', SHARDING.maxPayloadBytes],
  [
    'a move holds all requests and as many notifications',
    MOVES.maxHeldRequests,
    '=',
    2 * SHARDING.maxPendingRequests,
  ],
  [
    'a move holds 16 of the largest requests',
    16 * SHARDING.maxPayloadBytes,
    '<=',
    MOVES.maxHeldBytes,
  ],
  [
    'a memory transport queues twice the pending requests',
    SHARDING.maxQueuedFrames,
    '=',
    2 * SHARDING.maxPendingRequests,
  ],

  ["a page waits for the handler's timeout", WEB_LIMITS.askMs, '<', CLIENT.attemptMs],
  ['a click outlasts a takeover after a crash', LEASE_MS, '<', CLIENT.timeoutMs],
  [
    'the handler knows of a backlog before a page probes for it',
    WEB.slowLookUpMs,
    '<',
    CLIENT.helloMs,
  ],
  ["a page's `once` leaves room in a key", WEB.maxOnceLength, '<', DURABLE.maxKeyBytes],
  [
    'a burst has an event for each entity of two pages',
    2 * WEB_LIMITS.entitiesPerStream,
    '<=',
    WEB_LIMITS.requestBurst,
  ],
  ['presence survives the loss of one renewal', 2 * PRESENCE.renewMs, '<', PRESENCE.leaseMs],
  ['a hidden tab stays present between its polls', CLIENT.hiddenPollMs, '<', PRESENCE.returnMs],
  [
    'a hidden tab repeats its first poll while it is present',
    CLIENT.firstHiddenPollMs + CLIENT.hiddenSilenceMs,
    '<',
    PRESENCE.graceMs,
  ],
];

test.each(RELATIONS)('the limits ensure that %s: %d %s %d', (_, left, relation, right) => {
  expect({ '<': left < right, '<=': left <= right, '=': left === right }[relation]).toBe(true);
});
