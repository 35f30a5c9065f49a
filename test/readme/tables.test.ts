/**
 * The tables of the pages on configuration, membership and observability hold what the code has.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { logEvent } from '../../src/api/reports/log.ts';
import {
  CLUSTER_DEFAULTS,
  Cluster,
  type ClusterEvent,
  ConnectError,
  type ConnectReason,
  createCluster,
  InvalidClusterConfigError,
  LIMITS,
  type SessionCause,
} from '../../src/index.ts';
import { FIXED } from '../../src/limits.ts';
import { backticked, section, tableRows } from './markdown.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const read = (name: string) => readFileSync(`${root}docs/${name}.md`, 'utf8');

/** The first word of each piece of code in a cell. */
const names = (cell = '') => backticked(cell).map((text) => /^[\w.]+\$?/.exec(text)?.[0] ?? text);
const firstColumn = (text: string) => tableRows(text).flatMap(([cell]) => names(cell));

test('docs/configuration.md has every option, with its default', async () => {
  const rows = tableRows(section(read('configuration'), 'Options'));
  expect(rows.flatMap(([option]) => names(option)).sort()).toEqual((await knownOptions()).sort());

  const written = rows.map(([option = '', value = '']) => [
    constantName(backticked(option)[0] ?? ''),
    literal(backticked(value)[0]),
  ]);
  const { PROTOCOL_VERSION, ...defaults } = CLUSTER_DEFAULTS;
  expect(Object.fromEntries(written.filter(([name = '']) => name in defaults))).toEqual(defaults);
});

test('docs/configuration.md says which secrets are weak', () => {
  expect(read('configuration')).toContain(`of fewer than ${FIXED.weakSecretBytes} bytes`);
});

test('docs/configuration.md has every limit, with its value or a link to the page about actors', () => {
  const text = section(read('configuration'), 'Limits');
  const rows = tableRows(text).filter(([name = '']) => name.startsWith('`'));
  const values = rows.map(([name, value = '']) => [
    names(name)[0],
    Number(value.replaceAll(',', '')),
  ]);
  const { maxPendingAsks, maxMailbox, maxActors, maxMonitors, ...others } = LIMITS;
  const { maxNames, maxNamesInAll, maxObservers, ...rest } = others;
  const { maxMessageBytes, maxDataQueueBytes, ...expected } = rest;
  expect(Object.fromEntries(values)).toEqual(expected);

  const onActors = { maxPendingAsks, maxMailbox, maxActors, maxMonitors, maxNames, maxNamesInAll };
  const onMessages = { maxObservers, maxMessageBytes, maxDataQueueBytes };
  expect(text).toContain('(actors.md#limits)');
  const ofActors = firstColumn(section(read('actors'), 'Limits'));
  expect(ofActors.sort()).toEqual(Object.keys({ ...onActors, ...onMessages }).sort());
});

test('docs/membership.md has every member of a cluster, and no other', () => {
  const cluster = createCluster();
  const methods = Object.getOwnPropertyNames(Object.getPrototypeOf(cluster));
  const members = [...methods.filter((name) => name !== 'constructor'), ...Object.keys(cluster)];
  expect(firstColumn(section(read('membership'), 'The cluster object')).sort()).toEqual(
    members.sort(),
  );
  expect(Object.getPrototypeOf(Object.getPrototypeOf(Cluster))).toBe(
    Object.getPrototypeOf(cluster),
  );
});

test('docs/membership.md has every reason of a ConnectError, and says which are temporary', () => {
  const reasons: Record<ConnectReason, true> = {
    timeout: true,
    refused: true,
    unreachable: true,
    auth: true,
    certificate: true,
    plaintext: true,
    version: true,
    cluster_name: true,
    self: true,
    already_connected: true,
    name_conflict: true,
    leaving: true,
    busy: true,
    stale: true,
    wrong_peer: true,
    protocol: true,
  };
  const isReason = (name: string): name is ConnectReason => name in reasons;
  const rows = tableRows(section(read('membership'), 'Single connections'));
  const listed = rows.flatMap(([cell]) => names(cell));
  expect([...listed].sort()).toEqual(Object.keys(reasons).sort());

  const later = rows.filter(([, advice = '']) => /try later|the same/.test(advice));
  const retryable = listed.filter((name) => isReason(name) && new ConnectError('', name).retryable);
  expect(later.flatMap(([cell]) => names(cell))).toEqual(retryable);
});

test('docs/observability.md has every event, with its level in the log', () => {
  const events: Record<ClusterEvent['type'], true> = {
    'node.up': true,
    'node.down': true,
    'guest.joined': true,
    'guest.left': true,
    'session.opened': true,
    'session.closed': true,
    'peer.refused': true,
    'link.reset': true,
    'peer.unreachable': true,
    'peer.suspect': true,
    'peer.fresh': true,
    'link.fault': true,
    'node.held': true,
    'health.changed': true,
    'seed.unreachable': true,
    'seed.self': true,
    'name.conflict': true,
    'address.unreachable': true,
    'actor.restarted': true,
    'actor.failed': true,
    'store.failed': true,
    'store.recovered': true,
    'store.rewound': true,
    'entity.halted': true,
    'entity.troubled': true,
    'step.failed': true,
    'letter.dead': true,
    'timer.late': true,
    'observer.failed': true,
    warning: true,
  };
  const rows = tableRows(section(read('observability'), 'Events'));
  expect(rows.flatMap(([cell]) => names(cell)).sort()).toEqual(Object.keys(events).sort());
  expect(rows.map(([, level]) => level)).toEqual(rows.map(([cell]) => levelOf(names(cell)[0])));
});

test('docs/observability.md has every cause of a closed session', () => {
  const causes: Record<SessionCause, true> = {
    closed: true,
    silent: true,
    stalled: true,
    tampered: true,
    too_large: true,
    version: true,
    left: true,
    hangup: true,
    replaced: true,
    released: true,
    secret_retired: true,
    stopped: true,
  };
  const listed = firstColumn(section(read('observability'), 'Causes of `session.closed`'));
  expect(listed.sort()).toEqual(Object.keys(causes).sort());
});

test('docs/observability.md has every warning', () => {
  const files = readdirSync(`${root}src`, { recursive: true, encoding: 'utf8' });
  const sources = files.filter((name) => name.endsWith('.ts')).map((name) => `${root}src/${name}`);
  const codes = sources.flatMap((path) =>
    [...readFileSync(path, 'utf8').matchAll(/'CHARTMESH_(\w+)'/g)].map(([, code = '']) => code),
  );
  // Made from the code of an error.
  const all = new Set([...codes, 'SHARDS_DIFFER']);
  expect(firstColumn(section(read('observability'), 'Warnings')).sort()).toEqual([...all].sort());
});

/** The method of the logger that is called for an event of this type. */
function levelOf(type: string | undefined): string {
  const called: string[] = [];
  const log = (level: string) => () => void called.push(level);
  const logger = {
    debug: log('debug'),
    info: log('info'),
    warn: log('warn'),
    error: log('error'),
  };
  const event = { type, witnesses: [], failure: '', message: null };
  Reflect.apply(logEvent, undefined, [logger, event]);
  return called.join();
}

/** From the message for an option that does not exist. */
async function knownOptions(): Promise<string[]> {
  const config = { nodeName: 'a', 'an option that nothing resembles': 1 };
  const error = await createCluster()
    .start(config)
    .catch((reason: unknown) => reason);
  const list = error instanceof InvalidClusterConfigError ? error.reason : '';
  return (list.split('known are ')[1] ?? '').split(', ');
}

/** `heartbeatIntervalMs` as `HEARTBEAT_INTERVAL_MS`. */
function constantName(option: string): string {
  return option.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase();
}

/** A string or a number as it is written in code; anything else stays a string. */
function literal(text = ''): string | number {
  const quoted = /^'(.*)'$/.exec(text)?.[1];
  return quoted ?? (/^[\d_]+$/.test(text) ? Number(text.replaceAll('_', '')) : text);
}
