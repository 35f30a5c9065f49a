/** examples/services as its guide starts it, with real processes. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { spawn } from '../../harness/child-process.mjs';
import { blockOf, everyBlockOf, filesOf } from '../../harness/manual/blocks.ts';
import { runFiles } from '../manual/pages/run-program.ts';
import { replaced } from '../manual/programs/load-source.ts';
import { freePort } from '../support/free-port.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const read = (path: string) => readFileSync(`${root}${path}`, 'utf8');
const CALLERS = 10;
const STREAMING_CALLERS = 3;

async function startServices(env: Record<string, string> = {}) {
  const ports = await Promise.all(Array.from({ length: 9 }, () => freePort()));
  const [, script = ''] =
    /npm run (\w+)/.exec(blockOf('docs/cluster/services.md', 'npm install')) ?? [];
  const main = JSON.parse(read('package.json')).scripts[script].replace('tsx ', '');
  const child = spawn(process.execPath, ['--import', 'tsx', main], {
    cwd: root,
    // On a busy computer, the services may wait long enough for each other to cause this warning.
    env: {
      ...process.env,
      NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} --disable-warning=CHARTMESH_NO_REPLICA`,
      ...env,
      PORTS: ports.join(),
    },
    stdio: 'pipe',
  });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    // The services share the launcher's stderr, so this also waits until they have ended.
    await closed;
  });
  const output = { stdout: '', stderr: '' };
  for (const stream of ['stdout', 'stderr'] as const) {
    child[stream]?.setEncoding('utf8').on('data', (text: string) => {
      output[stream] += text;
    });
  }
  const printed = (text: string) =>
    expect.poll(() => output.stdout + output.stderr, { timeout: 240_000 }).toContain(text);
  await printed('type deploy');
  const get = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${ports[0]}${path}`);
    return { status: response.status, text: await response.text() };
  };
  return { child, closed, output, printed, get };
}

test('the code blocks of the guide to services equal the files of examples/services', () => {
  const blocks = [
    blockOf('docs/cluster/services.md', '// node.ts'),
    blockOf('docs/cluster/services.md', '// inventory.ts'),
    blockOf('docs/cluster/services.md', '// pricing.ts'),
    blockOf('docs/cluster/services.md', '// gateway.ts'),
    blockOf('docs/cluster/services.md', '// refusal.ts'),
  ];
  for (const block of blocks) {
    const [line = ''] = block.split('\n');
    expect(block).toBe(`${line}\n${read(`examples/services/${line.slice(3)}`)}`);
  }
});

test.each([
  ['the gateway', 'await pay(item)'],
  ['a method', "await pricing.ask('quote', { item })"],
])(
  'the gateway answers 404 or 409 if an entity that %s asks refuses the event',
  async (_, call) => {
    const files = filesOf(everyBlockOf('docs/cluster/services.md', 'ts'));
    const node = `
    import { Cluster } from 'chartmesh';
    import { defineKind, entities, memoryStore } from 'chartmesh/durable';
    import { createMachine } from 'xstate';
    import { refusal } from './refusal.ts';
    const machine = createMachine({
      initial: 'empty',
      states: { empty: { on: { close: 'closed' } }, closed: { type: 'final' } },
    });
    const orders = entities(Cluster, defineKind({ name: 'orders', machine }));
    globalThis.pay = (key) => orders.get(key).ask({ type: 'pay' });
    export async function startNode() {
      await Cluster.start({ port: ${await freePort()}, store: memoryStore() });
      await orders.create('empty');
      await (await orders.create('closed')).ask({ type: 'close' });
      const quote = ({ item }) => pay(item).catch((error) => Promise.reject(refusal(error)));
      await Cluster.actors.serve('pricing', { quote });
    }`;
    const gateway = replaced(files['gateway.ts'] ?? '', /await pricing.ask\(.*\)/, call);
    const port = await freePort();
    const env = { ...process.env, HTTP_PORT: `${port}` };
    await runFiles({ ...files, 'node.ts': node, 'gateway.ts': gateway }, 'gateway.ts', {
      env,
    }).until(/ready/);
    const answers = ['unknown', 'empty', 'closed'].map(async (key) => {
      const response = await fetch(`http://127.0.0.1:${port}/quote/${key}`);
      return [response.status, await response.json()];
    });
    expect(await Promise.all(answers)).toEqual([
      [404, { error: 'not_found' }],
      [409, { error: 'no_transition' }],
      [409, { error: 'finished' }],
    ]);
  },
);

test('a deploy of every service under load fails no request and cuts no stream', {
  timeout: 480_000,
}, async () => {
  const { child, closed, output, printed, get } = await startServices();
  const shown = blockOf('docs/cluster/services.md', '$ curl').split('\n');
  const [quote, nodes] = [shown[1], shown[3]].map((line = '') => JSON.parse(line));
  const nodesNow = async () => JSON.parse((await get('/nodes')).text);
  await expect.poll(nodesNow).toEqual(nodes);
  await expect.poll(async () => JSON.parse((await get('/quote/tea')).text)).toEqual(quote);

  expect(await get('/quote/gold')).toEqual({
    status: 404,
    text: '{"error":"no such item","data":{"item":"gold"}}\n',
  });
  expect(await get(`/quote/${'x'.repeat(21)}`)).toMatchObject({ status: 400 });

  const anyReplica = (text: string) => text.replace(/pricing-\d/g, 'pricing').trim();
  const events = anyReplica(blockOf('docs/cluster/streams.md', '$ curl').replace(/.*\n/, ''));
  expect(anyReplica((await get('/quotes')).text)).toBe(events);

  let [isLoaded, answered] = [true, 0];
  const failures: unknown[] = [];
  const callers = Array.from({ length: CALLERS }, async (_, index) => {
    const path = index < STREAMING_CALLERS ? '/quotes' : '/quote/cups';
    const isWhole = (text: string) =>
      path === '/quotes' ? anyReplica(text) === events : JSON.parse(text).stock === 3;
    while (isLoaded && failures.length < 100) {
      const answer = await get(path).catch((error) => ({ status: 0, text: `${error}` }));
      if (answer.status === 200 && isWhole(answer.text)) answered += 1;
      else failures.push(answer);
    }
  });
  onTestFinished(() => {
    isLoaded = false;
  });
  const load = () => expect.poll(() => answered + failures.length);
  await load().toBeGreaterThan(CALLERS);
  const [command, ...lines] = blockOf('docs/cluster/services.md', 'version 2 runs').split('\n');
  const before = output.stdout.length;
  child.stdin?.write(`${command}\n`);
  await printed('version 2 runs');
  isLoaded = false;
  await Promise.all(callers);

  expect(failures).toEqual([]);
  expect(answered).toBeGreaterThan(100);
  const deployed = output.stdout.slice(before).split('\n');
  expect(deployed).toEqual(expect.arrayContaining(lines.filter((line) => line !== '...')));
  expect(deployed.filter((line) => line.includes('ended'))).toEqual(
    ['pricing-1', 'pricing-2', 'inventory-1', 'inventory-2', 'gateway-1'].map(
      (name) => `${name}: ended (SIGTERM)`,
    ),
  );
  expect(await nodesNow()).toEqual(nodes.map((node: object) => ({ ...node, version: '2' })));

  child.kill('SIGINT');
  expect([await closed, output.stderr]).toEqual([[0, null], '']);
});

test('@statelyai/inspect receives one tree of actors for each node', {
  timeout: 300_000,
}, async () => {
  // The server of @statelyai/inspect listens on all interfaces, so this loopback server replaces
  // it.
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const actors: { name: string; sessionId: string; parentId?: string }[] = [];
  server.on('connection', (socket) =>
    socket.on('message', (data) => {
      const event = JSON.parse(String(data));
      if (event.type === '@xstate.actor') actors.push(event);
    }),
  );
  const [variable = ''] = blockOf('docs/cluster/services.md', 'INSPECTOR_URL=').split('=');
  await startServices({ [variable]: `ws://127.0.0.1:${(server.address() as AddressInfo).port}` });

  const below = (parent: string | undefined) =>
    actors.filter(({ parentId }) => parentId === parent);
  const labels = (list: typeof actors) =>
    list.map(({ name }) => name.replace(/@?127.*/, '')).sort();
  await expect
    .poll(() => labels(below(undefined)))
    .toEqual(
      ['gateway-1', 'inventory-1', 'inventory-2', 'pricing-1', 'pricing-2'].map(
        (name) => `cluster@${name}`,
      ),
    );
  const node = actors.find(({ name }) => name.startsWith('cluster@inventory-1@'));
  await expect
    .poll(() => labels(below(node?.sessionId)))
    .toEqual([
      ...['peer:gateway-1', 'peer:inventory-2', 'peer:pricing-1', 'peer:pricing-2'],
      ...['seed:', 'seed:', 'seed:', 'seed:'],
    ]);
  // Five nodes, each with four peer actors and four seed actors.
  // The actors of connection attempts are not reported.
  await expect.poll(() => actors.length).toBe(45);
});
