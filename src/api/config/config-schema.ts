/** The schema of each option. `parseConfig` adds the option's name and value to the messages. */

import * as v from 'valibot';
import type { InspectionEvent, Observer } from 'xstate';
import { hasMethods } from '../../actors/refs/behavior.ts';
import { readMetadata } from '../../codec/metadata.ts';
import { isBytes } from '../../codec/realm.ts';
import { InvalidNodeIdError } from '../../errors.ts';
import { isPlain } from '../../fields.ts';
import { DURABLE } from '../../limits/durable.ts';
import { CLUSTER_DEFAULTS, FIXED, LIMITS, type Limits } from '../../limits.ts';
import { isWildcard, parseSeed, type Seed } from '../../membership/address.ts';
import { bareHost, hostProblem } from '../../membership/host.ts';
import { nodeNameProblem, similarNodeName } from '../../membership/node-name.ts';
import { PHI_DEFAULTS, type PhiSettings } from '../../membership/phi.ts';
import type { ClusterStore, Logger } from '../../ports.ts';

export type Inspector = Observer<InspectionEvent> | ((event: InspectionEvent) => void);

function integer(lowest: number, highest: number) {
  const rule = `must be an integer from ${lowest} to ${highest}`;
  const isValid = (value: number) => Number.isInteger(value) && value >= lowest && value <= highest;
  return v.pipe(v.number(rule), v.check(isValid, rule));
}

/** A string schema. `problem` returns an error message for an invalid value, or null. */
function text(rule: string, problem: (value: string) => string | null) {
  return v.pipe(
    v.string(rule),
    v.check(
      (value) => problem(value) === null,
      (issue) => problem(issue.input) ?? rule,
    ),
  );
}

/** Removes the subject of a message ("host must ..."), since the option's name replaces it. */
function withoutNoun(noun: string, problem: string | null): string | null {
  return problem === null ? null : problem.replace(new RegExp(`^${noun} `), '');
}

const nodeName = text('is required and must be a string, the name in name@host:port', (value) => {
  const problem = withoutNoun('name', nodeNameProblem(value));
  const similar = value.includes('@') ? null : similarNodeName(value);
  return problem === null || similar === null ? problem : `${problem}, like "${similar}"`;
});

const hostString = text('must be an IP address or a host name', (value) =>
  withoutNoun('host', hostProblem(bareHost(value))),
);

const host = v.pipe(hostString, v.transform(bareHost));

const advertiseHost = v.pipe(
  hostString,
  v.check((value) => !isWildcard(value), 'must be an address others can dial, not a wildcard'),
  v.transform(bareHost),
);

/** A string of seeds. It may hold several, as an environment variable does. */
const seedString = v.pipe(
  text('must be a string, name@host:port or host:port', seedsProblem),
  v.transform((value): readonly Seed[] => splitSeeds(value).map(parseSeed)),
);

/** Splits a string into seeds. An empty string, as from an unset variable, gives none. */
function splitSeeds(value: string): readonly string[] {
  return value.split(/[\s,;]+/).filter((part) => part !== '');
}

function seedsProblem(value: string): string | null {
  const texts = splitSeeds(value);
  for (const one of texts) {
    try {
      parseSeed(one);
    } catch (error) {
      if (!(error instanceof InvalidNodeIdError)) throw error;
      const subject = texts.length > 1 ? `has ${JSON.stringify(one)}, which ` : '';
      return `${subject}is not name@host:port or host:port (${error.reason})`;
    }
  }
  return null;
}

/** Says what to type instead of refused seeds, if they lack nothing but their ports. */
export function portAdvice(refused: unknown): string | undefined {
  if (typeof refused !== 'string') return undefined;
  // A bare number is a port without a host.
  const completed = splitSeeds(refused)
    .map((seed) => (/(^|:)\d+$/.test(seed) ? seed : `${seed}:${CLUSTER_DEFAULTS.PORT}`))
    .join(',');
  if (seedsProblem(completed) !== null) return undefined;
  return `For the default port, write ${JSON.stringify(completed)}`;
}

const seedLists = v.array(
  seedString,
  'must be an array of strings, name@host:port or host:port, or one string',
);

const seeds = v.pipe(
  v.lazy((input) => (typeof input === 'string' ? seedString : seedLists)),
  v.transform((lists): readonly Seed[] => [
    ...new Map(lists.flat().map((item) => [item.text, item])).values(),
  ]),
);

const secret = v.pipe(
  v.union([v.string(), v.custom<Uint8Array>(isBytes)], 'must be a string or a Uint8Array'),
  v.check(
    (value) => value.length > 0,
    'must not be empty; set the variable or the file that it comes from',
  ),
  v.check(
    (value) => value.length <= FIXED.maxSecretLength,
    `must have at most ${FIXED.maxSecretLength} characters or bytes`,
  ),
  // Copy the bytes, because the caller may overwrite them later.
  v.transform((value) => Uint8Array.from(Buffer.from(value))),
);

const secretCountRule = `must hold 1 to ${FIXED.maxSecrets} secrets when it is an array`;

const secretList = v.pipe(
  v.array(v.unknown()),
  v.minLength(1, secretCountRule),
  v.maxLength(FIXED.maxSecrets, secretCountRule),
  v.array(secret),
);

const clusterSecret = v.lazy((input) => (Array.isArray(input) ? secretList : oneSecret));

const oneSecret = v.pipe(
  secret,
  v.transform((bytes) => [bytes]),
);

const clusterName = text('must be a string', (value) =>
  /^[\x20-\x7e]{1,64}$/.test(value)
    ? null
    : `must have 1 to ${FIXED.maxClusterNameBytes} printable ASCII characters`,
);

/** Returns an error message if the name is not a valid `environment`, and null otherwise. */
export function environmentFault(name: string): string | null {
  return /^[!-~]{1,64}$/.test(name) ? null : 'must have 1 to 64 ASCII characters, without spaces';
}

const metadata = v.pipe(
  v.custom<object>(isPlain, "must be an object of strings, such as { role: 'gateway' }"),
  v.rawTransform(({ dataset, addIssue, NEVER }) => {
    const given = Object.entries(dataset.value).filter(([, value]) => value !== undefined);
    const read = readMetadata(given);
    if (typeof read !== 'string') return read;
    addIssue({ message: read });
    return NEVER;
  }),
);

const logger = v.custom<Logger | false>(
  (value) => value === false || hasMethods(value, 'debug', 'info', 'warn', 'error'),
  'must have the methods debug, info, warn and error',
);

const store = v.custom<ClusterStore>(
  (value) => hasMethods(value, 'open'),
  'must be postgresStore(pool), sqliteStore(file) or memoryStore(), from chartmesh/durable',
);

const inspect = v.custom<Inspector>(
  (value) => typeof value === 'function' || hasMethods(value, 'next'),
  'must be a function or an observer with a method next',
);

const phiRule = 'must be true, false or an object with threshold, acceptablePauseMs, minStdDevMs';

/** The option `phiAccrual`. `true` selects `PHI_DEFAULTS`, which are the defaults of Akka. */
const phiAccrual = v.pipe(
  v.union(
    [
      v.boolean(),
      v.strictObject({
        threshold: v.optional(phiNumber(1, 16), PHI_DEFAULTS.threshold),
        acceptablePauseMs: v.optional(
          phiNumber(0, FIXED.maxTimerMs),
          PHI_DEFAULTS.acceptablePauseMs,
        ),
        minStdDevMs: v.optional(phiNumber(1, FIXED.maxTimerMs), PHI_DEFAULTS.minStdDevMs),
      }),
    ],
    phiRule,
  ),
  v.transform((value): PhiSettings | null => {
    if (typeof value === 'boolean') return value ? PHI_DEFAULTS : null;
    return value;
  }),
);

/** A number within a range. `threshold` ends at 16, where a double rounds the probability to 0. */
function phiNumber(lowest: number, highest: number) {
  return v.pipe(v.number(), v.minValue(lowest), v.maxValue(highest));
}

const COUNT_RANGES: ReadonlyMap<string, readonly [lowest: number, highest: number]> = new Map([
  ['maxMessageBytes', [FIXED.minMessageBytes, Number.MAX_SAFE_INTEGER]],
  ['maxPendingAsks', [1, FIXED.maxPendingAsks]],
]);

/**
 * The schema of one limit. A duration must fit a Node.js timer, except a retention, which is only
 * compared with ages.
 */
function limit(name: string) {
  const isTimer = name.endsWith('Ms') && !name.endsWith('RetentionMs');
  const highest = isTimer ? FIXED.maxTimerMs : Number.MAX_VALUE;
  const rule = isTimer
    ? `must be a positive number, at most ${highest}`
    : 'must be a positive, finite number';
  const isCount = name.startsWith('max') || name.startsWith('accept');
  if (isCount) return integer(...(COUNT_RANGES.get(name) ?? [1, Number.MAX_SAFE_INTEGER]));
  return v.pipe(v.number(rule), v.gtValue(0, rule), v.maxValue(highest, rule));
}

const LIMIT_RULES = Object.fromEntries(
  Object.entries(LIMITS).map(([name, value]) => [name, v.optional(limit(name), value)]),
);

const limits = v.pipe(
  v.unknown(),
  v.check((value) => !Array.isArray(value), 'must be an object'),
  v.object(LIMIT_RULES, 'must be an object'),
  v.transform((values): Limits => ({ ...LIMITS, ...values })),
);

/** An optional integer, at most the longest delay of a Node.js timer. */
function upToTimer(lowest: number, defaultValue: number) {
  return v.optional(integer(lowest, FIXED.maxTimerMs), defaultValue);
}

export const CONFIG_SCHEMA = {
  nodeName,
  host: v.optional(host, CLUSTER_DEFAULTS.HOST),
  port: v.optional(integer(1, 65_535), CLUSTER_DEFAULTS.PORT),
  seeds: v.optional(seeds, []),
  store: v.optional(store),
  links: v.optional(v.picklist(['tcp', 'auto', 'store'], "must be 'tcp', 'auto' or 'store'")),
  clusterSecret: v.optional(clusterSecret),
  heartbeatIntervalMs: upToTimer(100, CLUSTER_DEFAULTS.HEARTBEAT_INTERVAL_MS),
  heartbeatMissThreshold: upToTimer(1, CLUSTER_DEFAULTS.HEARTBEAT_MISS_THRESHOLD),
  reconnectBaseDelayMs: upToTimer(1, CLUSTER_DEFAULTS.RECONNECT_BASE_DELAY_MS),
  reconnectMaxDelayMs: upToTimer(1, CLUSTER_DEFAULTS.RECONNECT_MAX_DELAY_MS),
  advertiseHost: v.optional(advertiseHost),
  advertisePort: v.optional(integer(1, 65_535)),
  lastPort: v.optional(integer(1, 65_535)),
  clusterName: v.optional(clusterName, CLUSTER_DEFAULTS.CLUSTER_NAME),
  waitForNodes: v.optional(integer(1, 65_535), 1),
  joinTimeoutMs: upToTimer(1, CLUSTER_DEFAULTS.JOIN_TIMEOUT_MS),
  leaveTimeoutMs: upToTimer(0, CLUSTER_DEFAULTS.LEAVE_TIMEOUT_MS),
  leaseMs: v.optional(integer(DURABLE.minLeaseMs, DURABLE.maxLeaseMs), CLUSTER_DEFAULTS.LEASE_MS),
  entityCacheBytes: v.optional(integer(1, Number.MAX_SAFE_INTEGER)),
  environment: v.optional(text('must be a string', environmentFault)),
  metadata: v.optional(metadata, {}),
  flapDamping: v.optional(v.boolean('must be true or false'), true),
  phiAccrual: v.optional(phiAccrual, false),
  guestsMayManage: v.optional(v.boolean('must be true or false'), false),
  collectGarbage: v.optional(v.boolean('must be true or false'), false),
  secretNames: v.optional(v.array(v.string(), 'must be an array of strings'), []),
  ifRunning: v.optional(v.literal('keep', "must be 'keep'")),
  stopOnSignals: v.optional(v.boolean('must be true or false')),
  logger: v.optional(logger),
  inspect: v.optional(inspect),
  limits: v.optional(limits, {}),
};
