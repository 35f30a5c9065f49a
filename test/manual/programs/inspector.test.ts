/** The program of docs/cluster/inspector.md that attaches the XState inspector on a signal. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { freePort } from '../../support/free-port.ts';
import { runFiles } from '../pages/run-program.ts';

test('the inspector receives the charts of 300 actors that ran before its socket opened', async () => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const types: string[] = [];
  server.on('connection', (socket) =>
    socket.on('message', (data) => types.push(JSON.parse(String(data)).type)),
  );
  const recipe = blockOf('docs/cluster/inspector.md', '// on-signal.ts')
    .replace('8080', `${(server.address() as AddressInfo).port}`)
    .replace("['cluster']", "['cluster', 'idle']")
    .replace('4001', `${await freePort()}`);
  const source = `${recipe}
    Cluster.actors.behaviors.register('idle', (await import('xstate')).createMachine({}));
    for (let count = 0; count < 300; count++) await Cluster.actors.spawn('idle');
    console.log('spawned');`;
  const program = runFiles({ 'main.ts': source });
  await program.until(/spawned/);
  program.child.kill('SIGUSR2');
  await expect.poll(() => types.filter((type) => type === '@xstate.actor').length).toBe(301);
});

test('each SIGUSR2 opens a new connection to the inspector, which receives the current state of the node', async () => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const connections: string[][] = [];
  server.on('connection', (socket) => {
    const received: string[] = [];
    connections.push(received);
    socket.on('message', (data) => {
      const { type, name, snapshot } = JSON.parse(String(data));
      received.push(type === '@xstate.actor' ? name : snapshot.value);
    });
  });
  const port = await freePort();
  const source = blockOf('docs/cluster/inspector.md', '// on-signal.ts')
    .replace('8080', `${(server.address() as AddressInfo).port}`)
    .replace('4001', `${port}`);
  const program = runFiles({ 'main.ts': source });
  await program.until(/kill -USR2/);
  const charts = [`cluster@a@127.0.0.1:${port}`, 'running'];
  program.child.kill('SIGUSR2');
  await expect.poll(() => connections).toEqual([charts]);
  program.child.kill('SIGUSR2');
  await expect.poll(() => connections).toEqual([charts, charts]);
  await expect.poll(() => server.clients.size).toBe(1);
});
