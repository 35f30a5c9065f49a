/** Programs for 1.0.0 that are close to a default that has changed since, and keep their result. */
import { expect, test } from 'vitest';
import { stoppingServer } from '../support/stopping-server.ts';
import { outputsOf, resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '1.0.0';

const simulated = (code: string, config = '{}') => `
import { check, defineKind, entities } from 'chartmesh/durable';
import { sequence, step } from 'chartmesh/machine';
import { rooms } from 'chartmesh/rooms';
import { createSimulation } from 'chartmesh/testing';
import { assign, createMachine, setup } from 'xstate';
const seen = [];
const sim = createSimulation({ seed: 1, nodes: 2, config: ${config} });
sim.start();
await sim.waitForConvergence();
const [a, b] = sim.nodes.map(({ cluster }) => cluster);
${code}`;

/** Two nodes on real sockets, of which `a` has the reference `echo` to an actor of `b`. */
const linked = (config: string, code: string) => `
import { setTimeout as sleep } from 'node:timers/promises';
import { createTestCluster } from 'chartmesh/testing';
const [a, b] = [createTestCluster(), createTestCluster()];
const config = { host: '127.0.0.1', port: 0, clusterSecret: 'a secret of both nodes', ...${config} };
await a.start({ ...config, nodeName: 'a' });
await b.start({ ...config, nodeName: 'b' });
await a.connect(b.getLocalNodeId(), { timeoutMs: 30_000 });
b.actors.behaviors.register('echo', (message) => sleep(20, message));
const echo = await a.actors.spawn('echo', { on: b.getLocalNodeId(), timeoutMs: 30_000 });
const ask = (message) => echo.ask(message, { timeoutMs: 30_000 });
${code}
await Promise.all([a.stop(), b.stop()]);`;

const KEPT_BYTES = linked(
  '{}',
  `const sent = [100, 9_000, 60_000, 300_000].map((length, at) => new Uint8Array(length).fill(at + 1));
  const received = [];
  for (const bytes of sent) received.push(await ask(bytes));
  const result = received.map((bytes, at) => Buffer.compare(bytes, sent[at]));`,
);

const OLD_TLS_LINK = linked(
  '{ tls: true, heartbeatIntervalMs: 200, heartbeatMissThreshold: 100, limits: { rekeyIntervalMs: 100 } }',
  `const faults = [];
  a.onNodeDown((_, reason) => faults.push(reason));
  a.actors.monitor(echo, ({ reason }) => faults.push(reason));
  const ordered = [];
  b.actors.behaviors.register('list', (at) => void ordered.push(at));
  const list = await a.actors.spawn('list', { on: b.getLocalNodeId(), timeoutMs: 30_000 });
  for (let at = 0; at < 100; at += 1) {
    list.send(at);
    if ((await ask(at)) !== at) faults.push(at);
  }
  const result = [[...faults], ordered.filter((value, at) => value === at).length];`,
);

const HEARTBEATS = simulated(`
const emitted = [a.nodes$, a.connectedNodes$].map((nodes$) => {
  const times = [];
  nodes$.subscribe(([node]) => times.push(node.lastHeartbeatAt));
  return times;
});
await sim.advance(20_000);
const result = [emitted[0].length > 3, emitted[0].at(-1) === a.getNodes()[0].lastHeartbeatAt, emitted[1].length];`);

const UNEXPANDED_SECRET = simulated(
  'const result = a.getConnectedNodeCount();',
  `{ clusterSecret: '$CHARTMESH_CLUSTER_SECRET' }`,
);

const OWN_LOGGER = simulated(
  `const error = new Error('no access for plum-4711');
  a.actors.behaviors.register('work', createMachine({ on: { go: { actions: () => { throw error; } } } }));
  (await sim.settle(a.actors.spawn('work'))).send({ type: 'go', token: 'plum-4711' });
  await sim.advance(100);
  const result = seen.filter(({ type }) => type === 'actor.failed').map((event) => event.error === error);`,
  '{ logger: { debug() {}, info() {}, warn() {}, error: (event) => seen.push(event) } }',
);

const INSPECTED_ENTITY = simulated(
  `const error = new Error('no shop in Plumstead');
  const machine = createMachine({ context: { token: 'plum-4711', city: 'Plumstead', error } });
  const users = entities(a, defineKind({ name: 'users', machine }));
  await sim.settle(users.create('ann'));
  const shown = /no shop in [^"]*/.exec(JSON.stringify(seen))?.[0];
  const result = [shown, (await sim.settle(users.get('ann').snapshot())).context.token];`,
  '{ inspect: (event) => seen.push(event) }',
);

/** Each change of the large context is compared on both nodes with what the machine has. */
const ROOM_VALUES = simulated(`
const { inspect } = await import('node:util');
const changes = [
  (context) => context.owners.set('b', { at: new Date(5) }),
  (context) => context.owners.get('b').at.setTime(6),
  (context) => context.tags.add('new'),
  (context) => context.bytes.fill(7),
  (context) => (context.order = { second: 2, first: 1 }),
  (context) => delete context.order.second,
  (context) => (context.order.first = undefined),
  (context) => (context.rows[3].id = Number.NaN),
  (context) => (context.rows[4].id = 4n),
  (context) => context.rows.reverse(),
  (context) => (context.order = []),
];
const textOf = (context) => inspect(context, { depth: null, maxArrayLength: null });
let expected;
const change = assign(({ context, event }) => {
  changes[event.at](context);
  expected = textOf(context);
  return {};
});
const context = () => ({
  rows: Array.from({ length: 500 }, (_, id) => ({ id })),
  ...{ owners: new Map(), tags: new Set(), bytes: new Uint8Array(4), order: { first: 1, second: 2 } },
});
const machine = createMachine({ context, on: { change: { actions: change } } });
const kinds = [a, b].map((cluster) => rooms(cluster, { name: 'boards', machine }));
const room = await sim.settle(kinds[0].create('board'));
kinds.forEach((kind, at) => kind.get('board').snapshots$.subscribe(({ context }) => (seen[at] = textOf(context))));
const result = [];
for (const at of changes.keys()) {
  await sim.advance(500);
  await sim.settle(room.ask({ type: 'change', at }));
  await sim.advance(500);
  result.push(seen[0] === expected && seen[1] === expected);
}`);

const MODIFIED_SNAPSHOTS = simulated(`
const machine = createMachine({ context: { rows: [1] }, initial: 'open', states: { open: {} } });
const result = [];
for (const kind of [entities(a, defineKind({ name: 'stored', machine })), rooms(a, { name: 'live', machine })]) {
  await sim.settle(kind.create('k'));
  kind.get('k').snapshots$.subscribe((snapshot) => (seen[0] = snapshot));
  await sim.advance(500);
  result.push([seen[0].matches('open'), seen[0].context.rows.push(2)]);
}`);

const PAGE_STATES = `
import { connect } from 'chartmesh/client';
import { rooms } from 'chartmesh/rooms';
import { createTestCluster } from 'chartmesh/testing';
import { expose, web } from 'chartmesh/web';
import { assign, createMachine } from 'xstate';
const cluster = createTestCluster();
await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0 });
const add = assign({ rows: ({ context }) => [...context.rows, { id: context.rows.length }] });
const boards = rooms(cluster, { name: 'boards', machine: createMachine({ context: { rows: [] }, on: { add: { actions: add } } }) });
await boards.create('k');
const rules = { read: () => true, send: () => true, events: { add: null }, view: ({ context }) => context };
const api = web({ caller: () => ({ id: 'ann' }), kinds: { boards: expose(boards, rules) } });
const page = connect('http://localhost', { fetch: (url, init) => api(new Request(url, init)) }).entity('boards', 'k');
const lists = [];
for (const _ of [1, 2]) {
  await page.ask({ type: 'add' });
  lists.push(page.getSnapshot().context.rows);
}
const result = [lists.map(({ length }) => length), lists[0][0] === lists[1][0], [lists[1], ...lists[1]].every(Object.isFrozen)];
await cluster.stop();`;

const ENDED_REQUEST = `
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import { toNode } from 'chartmesh/web';
let aborted;
const handler = async ({ signal }) => {
  aborted = once(signal, 'abort').then(() => signal.reason.name);
  return new Response('ok');
};
const server = createServer(toNode(handler)).listen(0, '127.0.0.1');
await once(server, 'listening');
(await once(get({ host: '127.0.0.1', port: server.address().port, agent: false }), 'response'))[0].resume();
const result = await aborted;
server.close();`;

const EMPTY_PROTOTYPE = simulated(`
const query = Object.assign(Object.create(Object.create(null)), { page: '2' });
const machine = sequence().step('read', () => query).done(({ read }) => read.page);
const jobs = entities(a, defineKind({ name: 'jobs', machine }));
await sim.settle(jobs.create('k'));
await sim.advance(1_000);
const result = (await sim.settle(jobs.get('k').snapshot())).output.value;`);

const OBSERVABLE_STEP = simulated(`
const { Observable } = await import('rxjs');
const open = step(async () => new Observable(() => void seen.push('subscribed')));
const machine = setup({ actors: { open } }).createMachine({
  initial: 'opening',
  states: { opening: { invoke: { src: 'open', onDone: 'open' } }, open: {} },
});
const feeds = entities(a, defineKind({ name: 'feeds', machine }));
await sim.settle(feeds.create('k'));
await sim.advance(1_000);
const result = [(await sim.settle(feeds.get('k').snapshot())).value, seen];`);

const ADDED_PART = simulated(`
const steps = sequence().step('ship', () => {});
await sim.settle(entities(a, defineKind({ name: 'jobs', machine: steps.done() })).create('k'));
await sim.advance(1_000);
const longer = defineKind({ name: 'jobs', machine: steps.step('mail', () => {}).done() });
const { ok, total, findings, warnings } = await sim.settle(check(longer, { store: sim.store }));
const result = { ok, total, findings, warnings };`);

const BAD_START = simulated(`
const machine = sequence().start('mail', 'mails', () => ({ key: '' })).done();
const jobs = entities(a, defineKind({ name: 'jobs', machine }));
const result = await sim.settle(jobs.create('k').catch(({ reason, cause }) => [reason, cause.code]));`);

const TRACED_KEY = simulated(`
const machine = sequence().step('pay', ({ key }) => void seen.push(key)).done();
const jobs = entities(a, defineKind({ name: 'jobs', machine }));
await sim.settle(jobs.create('PLUM-4711', { token: 'plum-4711' }));
await sim.advance(1_000);
const result = seen.map((key) => key.includes('PLUM-4711'));`);

const BUSY_KEY = simulated(
  `a.actors.behaviors.register('work', () => new Promise((done) => sim.clock.setTimeout(() => done('done'), 100)));
  const group = a.actors.group('g');
  for (const _ of [1, 2]) await sim.settle(a.actors.spawn('work').then((ref) => group.join(ref)));
  const ask = (id) => group.ask(id, { by: { key: 'k' } }).catch(({ reason }) => reason);
  const result = await sim.settle(Promise.all([1, 2].map(ask)));`,
  '{ limits: { maxMailbox: 1 } }',
);

const CRON_STEPS = `
import { nextCronTime } from 'chartmesh/machine';
const patterns = ['*/15 * * * *', '10-50/20 * * * *', '0 0 1 FEB-DEC/3 *', ' @daily '];
const result = patterns.map((pattern) => new Date(nextCronTime(pattern, 'UTC', 0)).toISOString().slice(5, 16));`;

const ODD_URLS = `
import { postgresStore } from 'chartmesh/durable';
const urls = ['postgres://127.0.0.1/shop?application_name=a?b=c', 'postgres://127.0.0.1/shop ', "postgres://127.0.0.1/'shop'"];
const result = urls.map((url) => [postgresStore(url) === postgresStore(url), postgresStore(url) === postgresStore('postgres://127.0.0.1/shop')]);`;

const ERROR_NAMES = `
import { createCluster } from 'chartmesh';
const error = await createCluster().start({ nodeName: 'a', seeds: ['127.0.0.1'] }).catch((error) => error);
const result = [error.name, error.constructor.name, error.code];`;

const PROBES = `
const probe = (url) => new Promise((resolve) => healthHandler(cluster)({ url }, { writeHead: resolve, end() {} }));`;

const STOPS = {
  '`/livez` succeeds while a request delays the stop': [
    stoppingServer(`${PROBES}
      const response = await request(dial());
      signal();
      await closed;
      result.push(await probe('/livez'));
      response.end();`),
    [200, 'stopped', 0],
  ],
  '`/readyz` succeeds again if the program’s own listener restarts the node': [
    stoppingServer(`${PROBES}
      process.on('SIGTERM', () => {});
      signal();
      await new Promise((resolve) => cluster.onStatusChange((status) => status === 'stopped' && resolve()));
      await new Promise((resolve) => setTimeout(resolve, 100));
      await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true });
      result.push(await probe('/readyz'));
      process.exit();`),
    [200, 'running', 0],
  ],
  '`/readyz` of a second node without `stopOnSignals` succeeds if the process does not exit': [
    stoppingServer(`
      const other = createTestCluster();
      await other.start({ nodeName: 'b', host: '127.0.0.1', port: 0, stopOnSignals: false });
      const writeHead = (status) => result.push(status);
      process.on('SIGTERM', () => healthHandler(other)({ url: '/readyz' }, { writeHead, end: () => process.exit() }));
      signal();`),
    [200, 'running', 0],
  ],
  'a second signal ends the process with its own exit code': [
    stoppingServer(`
      await request(dial());
      signal();
      await closed;
      // The real code has been printed by then, and the test accepts only 0.
      process.on('exit', () => (process.exitCode = 0));
      process.emit('SIGINT', 'SIGINT');`),
    ['running', 130],
  ],
} as const;

describeRelease(OLD, 'programs that have the same result on today’s build and on release', () => {
  test.each([
    ['bytes from a link with a secret stay intact after later messages', KEPT_BYTES, [0, 0, 0, 0]],
    [
      'a TLS link that outlives `rekeyIntervalMs` loses no message and no monitor',
      OLD_TLS_LINK,
      [[], 100],
    ],
    ['`nodes$` emits heartbeats, and `connectedNodes$` does not', HEARTBEATS, [true, true, 1]],
    ['nodes connect with a secret that looks like a variable', UNEXPANDED_SECRET, 1],
    ['a logger receives the original error with `actor.failed`', OWN_LOGGER, [true]],
    [
      'an inspector sees an error that quotes no secret, and the entity keeps its secret',
      INSPECTED_ENTITY,
      ['no shop in Plumstead', 'plum-4711'],
    ],
    [
      'subscribers of a large room see changes of maps, sets, dates, bytes and key order',
      ROOM_VALUES,
      Array(11).fill(true),
    ],
    [
      'a value of `snapshots$` has `matches`, and can be modified',
      MODIFIED_SNAPSHOTS,
      Array(2).fill([true, 2]),
    ],
    [
      'the client freezes its states, and keeps an unchanged item',
      PAGE_STATES,
      [[1, 2], true, true],
    ],
    [
      '`toNode` aborts the signal of an answered request with an `AbortError`',
      ENDED_REQUEST,
      'AbortError',
    ],
    ['a later part reads a step’s result that has an empty prototype', EMPTY_PROTOTYPE, '2'],
    [
      'a chart continues after a step returns an Observable, which nothing subscribes to',
      OBSERVABLE_STEP,
      ['open', []],
    ],
    [
      '`check` passes if a job has finished before a part was added',
      ADDED_PART,
      { ok: true, total: 1, findings: [], warnings: [] },
    ],
    [
      'a `start` with an invalid key fails with `INVALID_ARGUMENT`',
      BAD_START,
      ['threw', 'INVALID_ARGUMENT'],
    ],
    [
      'a step receives its whole idempotency key, even if that contains a secret',
      TRACED_KEY,
      [true],
    ],
    [
      'an ask with a key is not passed from a busy member of a group to another',
      BUSY_KEY,
      ['done', 'busy'],
    ],
    [
      'cron patterns with a step after `*` or a range keep their times',
      CRON_STEPS,
      ['01-01T00:15', '01-01T00:10', '02-01T00:00', '01-02T00:00'],
    ],
    [
      '`postgresStore` takes a second `?`, a trailing space and inner quotes literally',
      ODD_URLS,
      Array(3).fill([true, false]),
    ],
    [
      'an error has the name of its class',
      ERROR_NAMES,
      ['InvalidClusterConfigError', 'InvalidClusterConfigError', 'INVALID_CLUSTER_CONFIG'],
    ],
  ])('%s', (_, program, expected) => {
    expect(resultsOf(OLD, program)).toEqual([expected, expected]);
  });

  test.for(Object.entries(STOPS))('after a signal, %s', ([, [program, expected]]) => {
    expect(outputsOf(OLD, program)).toEqual([expected, expected]);
  });
});
