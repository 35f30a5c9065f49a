/** `stopOnSignals`, in real processes. */

import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { spawn } from '../../campaigns/support/child-process.mjs';
import { createTestCluster } from '../../src/testing/index.ts';

const PROGRAM = `
import { createServer } from 'node:http';
import { createTestCluster } from 'chartmesh/testing';
const cluster = createTestCluster();
cluster.status$.subscribe((status) => console.log(status));
process.on('warning', ({ code }) => console.log(code));
if (!['none', 'routed'].includes(process.argv[1])) process.once('SIGTERM', () => console.log('own listener'));
await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true });
const server = createServer((request, response) => {
  if (request.url === '/events') return response.setHeader('content-type', 'text/event-stream').write(':');
  console.log('request');
  process.stdin.once('data', () => response.end(cluster.getStatus()));
}).listen(0, '127.0.0.1', () => console.log('port ' + server.address().port));
const { close } = server;
server.close = () => { console.log('closed'); return close.call(server); };
if (process.argv[1] === 'own') process.stdin.on('data', () => process.exit(7));
if (process.argv[1] === 'routed') process.stdin.once('data', () => {
  process.emit('SIGTERM', 'SIGTERM');
  setTimeout(() => console.log('listening ' + server.listening), 20);
});
if (process.argv[1] === 'closing') process.once('SIGTERM', () => server.close());
`;

async function launch(mode = 'none') {
  const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM, mode]);
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  const prints = (text: string) => expect.poll(() => output).toContain(text);
  const exit = once(child, 'close');
  await prints('port ');
  const url = `http://127.0.0.1:${/port (\d+)/.exec(output)?.[1]}`;
  return { child, exit, prints, url, output: () => output };
}

test('a running request finishes, the node stops, and the process exits', {
  tags: 'slow',
}, async () => {
  const { child, exit, prints, url } = await launch();
  const events = await fetch(`${url}/events`);
  const response = fetch(url);
  await prints('request');
  child.kill('SIGTERM');
  await prints('closed');
  child.stdin.write('\n');
  expect(await (await response).text()).toBe('running');
  expect(await exit).toEqual([0, null]);
  await prints('stopping\nstopped');
  await expect(events.text()).rejects.toThrow('terminated');
});

test('a server stays open for requests that were routed before the signal', {
  tags: 'slow',
}, async () => {
  const { child, prints, url } = await launch('routed');
  await fetch(`${url}/events`);
  child.stdin.write('\n');
  await prints('listening true\nclosed');
});

test('a second signal ends the process at once', { tags: 'slow' }, async () => {
  const { child, exit, prints, url } = await launch();
  fetch(url).catch(() => {});
  await prints('request');
  child.kill('SIGINT');
  await prints('closed');
  child.kill('SIGINT');
  expect(await exit).toEqual([130, null]);
});

test('an application with its own listener ends the process itself', { tags: 'slow' }, async () => {
  const { child, exit, prints } = await launch('own');
  child.kill('SIGTERM');
  await prints('own listener\nstopping\nstopped');
  child.stdin.write('\n');
  expect(await exit).toEqual([7, null]);
});

test('beside a listener that ends nothing, a request finishes, and a warning follows the stop', {
  tags: 'slow',
}, async () => {
  const { child, prints, url } = await launch('library');
  const response = fetch(url);
  await prints('request');
  child.kill('SIGTERM');
  await prints('own listener');
  child.stdin.write('\n');
  expect(await (await response).text()).toBe('running');
  await prints('own listener\nstopping\nstopped\nCHARTMESH_NO_EXIT');
  expect((await fetch(`${url}/events`)).status).toBe(200);
});

test('a process that its listener winds down ends without a warning', {
  tags: 'slow',
}, async () => {
  const { child, exit, output } = await launch('closing');
  child.kill('SIGTERM');
  expect(await exit).toEqual([0, null]);
  expect(output()).toMatch(/own listener\nclosed\nstopping\nstopped\n$/);
});

test('nodes share one listener, which the last stop removes', async () => {
  const before = process.listenerCount('SIGTERM');
  const clusters = [createTestCluster(), createTestCluster()];
  const options = { nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true };
  await Promise.all(clusters.map((cluster) => cluster.start(options)));
  expect(process.listenerCount('SIGTERM')).toBe(before + 1);
  await Promise.all(clusters.map((cluster) => cluster.stop()));
  expect(process.listenerCount('SIGTERM')).toBe(before);
});
