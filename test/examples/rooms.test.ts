/** examples/rooms as its guide starts it, with real processes. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { spawn } from '../../campaigns/support/child-process.mjs';
import { ROOT } from '../package/packed.ts';
import { blockOf, everyBlockOf } from '../readme/blocks.ts';
import { freePort } from '../support/free-port.ts';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const PATIENT = { timeout: 240_000 };

test('the guide shows the files of the example', () => {
  for (const block of everyBlockOf('docs/cluster/rooms.md', 'ts')) {
    const [line = ''] = block.split('\n');
    expect(block).toBe(`${line}\n${read(`examples/rooms/${line.slice(3)}`)}`);
  }
});

test('its test in a simulation passes', PATIENT, async () => {
  const args = ['--import', 'tsx', 'examples/rooms/room.test.ts'];
  const child = spawn(process.execPath, args, { cwd: ROOT, stdio: 'pipe' });
  let output = '';
  child.stdout?.on('data', (text) => (output += text));
  await once(child, 'close');
  expect(output).toContain('pass 1');
});

/** A client that moves to the next port when its socket closes. A speaker sends line after line. */
function visit(ports: readonly number[], path: string, first: number, isSpeaking: boolean) {
  const visitor = {
    isSpeaking,
    isOver: false,
    said: [] as number[],
    failed: [] as unknown[],
    rounds: [] as number[],
    lastLine: 0,
    users: [],
  };
  function connect(turn: number) {
    const socket = new WebSocket(`ws://127.0.0.1:${ports[turn % 3]}/${path}`);
    let states = 0;
    socket.on('error', () => {});
    socket.on('close', () => visitor.isOver || connect(turn + 1));
    socket.on('message', (data) => {
      const message = JSON.parse(String(data));
      const { type } = message;
      if (type === 'said') visitor.said.push(message.number);
      if (type === 'failed') visitor.failed.push(message);
      if (type === 'round') visitor.rounds.push(message.round);
      if (type === 'state') visitor.lastLine = message.count;
      if (type === 'present') visitor.users = message.users;
      if (visitor.isSpeaking && ((type === 'state' && ++states === 1) || type === 'said'))
        setTimeout(() => socket.send('hello'), 50);
    });
  }
  connect(first);
  onTestFinished(() => {
    visitor.isOver = true;
  });
  return visitor;
}

test('a deploy under load leaves every room and the scheduler exact', {
  timeout: 480_000,
}, async () => {
  const ports = await Promise.all(Array.from({ length: 6 }, () => freePort()));
  const [, script = ''] =
    /npm run (\w+)/.exec(blockOf('docs/cluster/rooms.md', 'npm install')) ?? [];
  const main = JSON.parse(read('package.json')).scripts[script].replace('tsx ', '');
  const env = { ...process.env, PORTS: ports.join() };
  const child = spawn(process.execPath, ['--import', 'tsx', main], {
    cwd: ROOT,
    env,
    stdio: 'pipe',
  });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => (output += text));
  await expect.poll(() => output, PATIENT).toContain('type deploy');
  expect(await (await fetch(`http://127.0.0.1:${ports[0]}/`)).text()).toContain('<title>Rooms');

  const speakers = Array.from({ length: 30 }, (_, at) => visit(ports, `room-${at}/ann`, at, true));
  const listener = visit(ports, 'room-0/bob', 1, false);
  await expect.poll(() => listener.rounds.length).toBeGreaterThan(0);
  child.stdin?.write('deploy\n');
  await expect.poll(() => output, PATIENT).toContain('deployed');
  const [lines, rounds] = [speakers.map(({ said }) => said.length), listener.rounds.length];
  await expect.poll(() => listener.rounds.length).toBeGreaterThan(rounds);
  expect(
    speakers.flatMap(({ failed }) => failed),
    output,
  ).toEqual([]);
  await expect
    .poll(() => speakers.every(({ said }, at) => said.length > Number(lines[at])))
    .toBe(true);
  for (const speaker of speakers) speaker.isSpeaking = false;

  for (const { said } of speakers) expect(said, output).toEqual(said.map((_, at) => at + 1));
  expect(listener.rounds).toEqual([...new Set(listener.rounds)].sort((a, b) => a - b));
  await expect.poll(() => listener.lastLine - Number(speakers[0]?.said.length)).toBe(0);
  await expect.poll(() => listener.users).toEqual(['ann', 'bob']);
  const lobby = await (await fetch(`http://127.0.0.1:${ports[0]}/lobby`)).json();
  expect(lobby).toContainEqual({ key: 'room-0', count: listener.lastLine });
  expect(output).not.toContain('CHARTMESH_STATE_LOST');
});
