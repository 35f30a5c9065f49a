/** Each way in which chartmesh logs or prints an error, provoked by one that quotes a secret. */
import { inspect } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { consoleHandler } from '../../src/console/index.ts';
import { check, defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import {
  type ClusterConfig,
  ClusterNotStartedError,
  createCluster,
  type StoreClusterConfig,
} from '../../src/index.ts';
import { ErrorRedactor } from '../../src/redaction/error-redactor.ts';
import { Client, keyHandler, memoryTransport, Node } from '../../src/sharding/index.ts';
import type { ServerHandler } from '../../src/sharding/requests/transport.ts';
import { eventResponse, expose, web } from '../../src/web/index.ts';
import { callProgram } from '../support/call-program.ts';
import { freePort } from '../support/free-port.ts';

const SECRET = 'tulip-harbour-7';
const MESSAGE = `no login at postgres://shop:${SECRET}@db`;
const REDACTED = 'no login at postgres://shop:[hidden]@db';

type Config = Partial<ClusterConfig & StoreClusterConfig>;
type Log = (...parts: unknown[]) => void;
const loggerOf = (log: Log) => ({ debug: log, info: log, warn: log, error: log });

function fail(): never {
  const cause = new Error(MESSAGE);
  throw Object.assign(new Error(MESSAGE, { cause }), { password: SECRET, detail: MESSAGE });
}
const failing = createMachine({ on: { go: { actions: fail } } });
const kind = defineKind({ name: 'logins', machine: failing });

async function startNode(config: Config = {}) {
  const cluster = createCluster();
  onTestFinished(() => cluster.stop());
  await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: await freePort(), ...config });
  return { cluster, id: cluster.getLocalNodeId() };
}

async function failActor(config: Config): Promise<void> {
  const { cluster } = await startNode(config);
  cluster.actors.behaviors.register('login', failing);
  (await cluster.actors.spawn('login')).send({ type: 'go' });
}

async function failEntity(config: Config) {
  const node = await startNode({ store: memoryStore(), ...config });
  const login = await entities(node.cluster, kind).create('l-1');
  await login.send({ type: 'go' });
  return node;
}

async function failObserver(config: Config): Promise<void> {
  const { cluster } = await startNode(config);
  cluster.waitUntil(Promise.resolve().then(fail));
}

async function requestKey(handler: ServerHandler, logger?: ReturnType<typeof loggerOf>) {
  const transport = memoryTransport();
  const node = new Node({ transport, shards: [0], numShards: 1, handler, logger });
  onTestFinished(() => node.stop().then(() => transport.close()));
  void node.run();
  await node.started;
  await new Client({ transport, numShards: 1 }).requestKey('a', 'go', '').catch(() => {});
}

async function failConsole(logger?: ReturnType<typeof loggerOf>): Promise<void> {
  const handler = consoleHandler(createCluster(), { basePath: '/', user: fail, logger });
  await handler(new Request('http://localhost/api/overview'));
}

/** The output that the row is about, and how to provoke it. `log` records a logger's calls. */
const WAYS: Readonly<Record<string, readonly [string, (log: Log) => Promise<unknown>]>> = {
  'the default log, for an actor': ['[ACTOR_FAILED]', () => failActor({ logger: undefined })],
  'the default log, for an entity': ['chartmesh [ENTITY_', () => failEntity({ logger: undefined })],
  "a node's logger, for an actor": ['actor.failed', (log) => failActor({ logger: loggerOf(log) })],
  "a node's logger, for an entity": ['logins/l-1', (log) => failEntity({ logger: loggerOf(log) })],
  "a node's logger, for a callback": [
    'observer.failed',
    (log) => failObserver({ logger: loggerOf(log) }),
  ],
  'the warning about a callback of a node': ['OBSERVER_FAILED', () => failObserver({})],
  'the logger of keyed requests': ['of a shard failed', (log) => requestKey(fail, loggerOf(log))],
  'the warning about a callback of keyed requests': [
    'OBSERVER_FAILED',
    () => requestKey(fail, loggerOf(fail)),
  ],
  'the warning about the handler of a key': [
    'KEY_HANDLER_FAILED',
    async () => {
      const handler = keyHandler(() => ({ handle: () => 'done', close: fail }));
      await requestKey(handler);
      await handler.close();
    },
  ],
  'the warning about a web request': [
    'A web request failed',
    async () => {
      const { cluster } = await startNode({ store: memoryStore() });
      const logins = expose(entities(cluster, kind), { read: () => true, view: () => ({}) });
      const handler = web({ caller: fail, kinds: { logins } });
      const headers = { 'content-type': 'application/json' };
      await handler(new Request('http://localhost/ask', { method: 'POST', headers, body: '{}' }));
    },
  ],
  'the warning about an event stream': [
    'An event stream failed',
    async () => {
      async function* items() {
        yield 1;
        fail();
      }
      await (await eventResponse(items())).text();
    },
  ],
  "the console's logger": ['console.failed', (log) => failConsole(loggerOf(log))],
  "the console's default log": ['console.failed', () => failConsole()],
  'the findings that `chartmesh check` prints': [
    'correct migrate[1]',
    async (log) => {
      const store = memoryStore();
      const { cluster } = await startNode({ store });
      const machine = createMachine({ context: { pin: 'walrus' } });
      await entities(cluster, defineKind({ name: 'logins', machine })).create('l-1');
      const migrate = {
        1: (): never => {
          throw new Error(`${MESSAGE} with walrus`);
        },
      };
      const next = defineKind({ name: 'logins', machine, version: 2, migrate });
      const { findings } = await check(next, { store });
      expect(findings[0]?.remedy).not.toContain('walrus');
      log(findings);
    },
  ],
  'the failure of a command': [
    'chartmesh: ',
    async (log) => {
      const { id } = await failEntity({ logger: false });
      log(await callProgram(['ask', 'logins/l-1', 'go', '--seed', id]));
    },
  ],
};

/** Records what reaches stderr, the warnings of the process, and the returned `log`. */
function recordOutputs() {
  const lines: string[] = [];
  const log = (...parts: unknown[]) => lines.push(inspect(parts, { depth: 12 })) > 0;
  const spies = [
    vi.spyOn(process, 'emitWarning').mockImplementation(log),
    vi.spyOn(process.stderr, 'write').mockImplementation(log),
  ];
  onTestFinished(() => spies.forEach((spy) => void spy.mockRestore()));
  return { lines, log };
}

test.each(Object.entries(WAYS))('secrets are hidden in %s', async (_, [mark, provoke]) => {
  const { lines, log } = recordOutputs();
  await provoke(log);
  await expect.poll(() => lines.filter((line) => line.includes(mark)).join()).toContain(REDACTED);
  expect(lines.join('\n')).not.toContain(SECRET);
});

test('a logger gets no secret that an error quotes from a message, while `events$` gets the original', async () => {
  const { lines, log } = recordOutputs();
  const { cluster } = await startNode({ logger: loggerOf(log) });
  const errors: unknown[] = [];
  cluster.events$.subscribe((event) => event.type === 'actor.failed' && errors.push(event.error));
  const error = new Error(`cannot hash ${SECRET}`);
  const actions = () => {
    throw error;
  };
  cluster.actors.behaviors.register('login', createMachine({ on: { go: { actions } } }));
  (await cluster.actors.spawn('login')).send({ type: 'go', password: SECRET });
  await expect.poll(() => errors[0]).toBe(error);
  expect(error.message).toBe('cannot hash tulip-harbour-7');
  expect(lines.join()).toContain('cannot hash [hidden]');
  expect(lines.join()).not.toContain(SECRET);
});

test('the warning about a callback is one line, even if the error has several', async () => {
  const { lines } = recordOutputs();
  const { cluster } = await startNode();
  cluster.waitUntil(Promise.reject(new Error('first\nsecond')));
  await expect.poll(() => lines.join()).toContain(String.raw`Error: first\\nsecond`);
});

const copyOf = (error: unknown) => new ErrorRedactor(error).copy(error);

test('a logged error keeps its code, its own fields, its causes and their stacks', () => {
  class Settings {
    readonly host = 'db';
    readonly password = SECRET;
  }
  const inner = Object.assign(new TypeError(MESSAGE), { code: 'E_LOGIN', port: 5432 });
  const cause = Object.assign(new AggregateError([inner]), { settings: new Settings() });
  const stack = expect.stringMatching(/\n +at .*outputs\.integration\.test\.ts/);
  const copy = copyOf(new Error('no order', { cause }));
  expect(copy).toMatchObject({ message: 'no order', stack });
  expect(copy).toHaveProperty('cause.settings', { host: 'db', password: '[hidden]' });
  expect(copy).toHaveProperty('cause.errors.0.stack', stack);
  expect(copy).toMatchObject({
    cause: { errors: [{ name: 'TypeError', message: REDACTED, code: 'E_LOGIN', port: 5432 }] },
  });
  expect(inspect(copy, { depth: 9 })).not.toContain(SECRET);
});

test('a logged error of chartmesh keeps its class', () => {
  expect(ClusterNotStartedError.is(copyOf(new ClusterNotStartedError()))).toBe(true);
});

test('an error that is its own cause is logged without the cycle', () => {
  const error = new Error('no payment');
  error.cause = error;
  expect(copyOf(error)).toMatchObject({ message: 'no payment', cause: '[hidden]' });
});
