/** The programs of docs/cluster/streams.md, each under the fault that its advice is about. */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { everyBlockOf, filesOf } from '../../../harness/manual/blocks.ts';
import type { ServiceCall } from '../../../src/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { eventsOf, gatewayWith, startGuide } from '../../support/stream-guide.ts';
import { folderWith, replaced } from './load-source.ts';

const FILES = filesOf(everyBlockOf('docs/cluster/streams.md', 'ts'));
const LONG_PROMPT = 'a+'.repeat(5_000);

const serving = (name: string, more = '') => `
  import { Cluster } from 'chartmesh';
  import { startNode } from './node.ts';
  import * as module from './${name}.ts';
  ${more}
  await startNode('${name}');
  await Cluster.actors.serve('${name}', module.methods);
  console.log('ready');`;

test('the caller prints each token, and the gateway sends the tokens, a file, or the status of an early failure', async () => {
  const guide = await startGuide({ 'files/report': 'x'.repeat(1_000_000) });
  const { url, readyStatus } = await guide.startGateway(503);
  expect((await fetch(`${url}/answer?q=hi`)).status).toBe(503);
  const ai = await guide.start('ai.ts');
  await expect.poll(readyStatus).toBe(200);

  const caller = await guide.run('main.ts');
  expect([await caller.exit(), caller.stdout], caller.log).toEqual([0, 'one\nat\na\ntime\n']);
  const answer = await fetch(`${url}/answer?q=one+two`);
  expect(answer.headers.get('content-type')).toBe('text/event-stream');
  expect(await answer.text()).toBe(eventsOf(['one', 'two'], 'end'));
  expect((await fetch(`${url}/answer`)).status).toBe(400);
  expect(await (await fetch(`${url}/download?q=report`)).text()).toHaveLength(1_000_000);
  expect((await fetch(`${url}/download?q=missing`)).status).toBe(503);
  expect((await fetch(`${url}/download?q=../ai.ts`)).status).toBe(400);

  ai.child.kill('SIGTERM');
  expect(await ai.exit(), ai.log).toBe('SIGTERM');
  await expect.poll(readyStatus).toBe(503);
});

test('if the replica is killed, the events end with `failed`, and a download breaks off', async () => {
  const guide = await startGuide({ 'files/report': 'x'.repeat(40_000_000) });
  const ai = await guide.start('ai.ts');
  const { url } = await guide.startGateway();
  const answer = await fetch(`${url}/answer?q=${LONG_PROMPT}`);
  const download = await fetch(`${url}/download?q=report`);
  ai.child.kill('SIGKILL');
  expect(await answer.text()).toMatch(
    /^(data: "a"\n\n)+event: failed\ndata: \{"type":"error".*\n\n$/,
  );
  await expect(download.text()).rejects.toThrow('terminated');
});

test('a stream that outlasts `leaveTimeoutMs` fails, and the stopping replica warns', async () => {
  const guide = await startGuide({}, 200);
  const ai = await guide.start('ai.ts');
  const { url } = await guide.startGateway();
  const answer = await fetch(`${url}/answer?q=${LONG_PROMPT}`);
  ai.child.kill('SIGTERM');
  expect(await answer.text()).toMatch(/event: failed\ndata: \{"type":"error".*\n\n$/);
  expect([await ai.exit(), ai.stderr]).toEqual([
    'SIGTERM',
    expect.stringContaining('DRAIN_TIMEOUT'),
  ]);
});

test('a client that leaves ends a silent method, before its first item, after it, or in a download', async () => {
  const guide = await startGuide();
  const signals: AbortSignal[] = [];
  const file = new PassThrough();
  await guide.cluster.actors.serve('ai', {
    async *answer(prompt: string, { signal }: ServiceCall) {
      signals.push(signal);
      if (prompt) yield prompt;
      await once(signal, 'abort');
    },
    download: () => file,
  });
  const { url, program } = await guide.startGateway();
  const early = new AbortController();
  fetch(`${url}/answer`, early).catch(() => {});
  await expect.poll(() => signals).toHaveLength(1);
  early.abort();
  await (await fetch(`${url}/answer?q=hi`)).body?.cancel();
  await expect.poll(() => signals.map(({ aborted }) => aborted)).toEqual([true, true]);

  file.write('the first chunk');
  await (await fetch(`${url}/download`)).body?.cancel();
  await expect.poll(() => file.destroyed).toBe(true);
  await expect.poll(() => program.stderr).toMatch(/^[^\n]*Premature close\n$/);
});

test('a client that stops reading is disconnected, which ends its method', async () => {
  const gateway = gatewayWith('')['gateway.ts']?.replace('120_000', '2_000') ?? '';
  const guide = await startGuide({ 'gateway.ts': gateway });
  const file = new PassThrough();
  file.write(Buffer.alloc(40_000_000));
  await guide.cluster.actors.serve('ai', { answer() {}, download: () => file });
  const { url } = await guide.startGateway();
  const stalled = await fetch(`${url}/download`);
  await expect.poll(() => file.destroyed).toBe(true);
  await expect(stalled.arrayBuffer()).rejects.toThrow('terminated');
});

test('`sendEvents` leaves no stream open if the client has left before it is called', async () => {
  const guide = await startGuide(
    gatewayWith(`if (path === '/late') {
      response.destroy();
      await new Promise((resolve) => response.once('close', resolve));
      await sendEvents(response, ai.stream('answer', input, { timeoutMs: 600_000 }));
      return console.log('returned');
    }`),
  );
  await guide.cluster.actors.serve('ai', { answer: () => new PassThrough() });
  const { url, program } = await guide.startGateway();
  await expect(fetch(`${url}/late`)).rejects.toThrow('fetch failed');
  await expect.poll(() => program.stdout).toContain('returned');
});

test('an abandoned stream holds its slot until `return`, and a method with its own number is not blocked', async () => {
  const { actors } = (await LocalNode.start({ nodeName: 'a' })).cluster;
  const methods = {
    async *answer() {
      for (let index = 0; index < 10_000; index++) yield index;
    },
    download: () => 'file',
  };
  await actors.serve('ai', methods, { concurrency: { answer: 1, download: 1 } });
  const ai = actors.service<typeof methods>('ai');
  const abandoned = ai.stream('answer');
  await abandoned.next();
  const blocked = ai.stream('answer', undefined, { timeoutMs: 100 });
  await expect(blocked.next()).rejects.toMatchObject({ name: 'AskError' });
  expect(await ai.ask('download')).toBe('file');
  await abandoned.return();
  const next = ai.stream('answer');
  expect(await next.next()).toEqual({ done: false, value: 0 });
  await next.return();
});

test('the follower gets each change, and the current notice of the next replica after a stop', async () => {
  const change = `module.setNotice(process.env.NOTICE);
    process.on('SIGUSR2', () => module.setNotice('changed'));`;
  const guide = await startGuide({ 'replica.ts': serving('notices', change) });
  const first = await guide.start('replica.ts', { NOTICE: 'first' });
  const follower = await guide.run('follower.ts');
  await follower.until(/first/);
  first.child.kill('SIGUSR2');
  await follower.until(/changed/);
  first.child.kill('SIGTERM');
  expect([await first.exit(), first.stderr]).toEqual(['SIGTERM', '']);
  await guide.start('replica.ts', { NOTICE: 'second' });
  await follower.until(/second/);
  follower.child.kill('SIGTERM');
  expect([await follower.exit(), follower.stdout]).toEqual(['SIGTERM', 'first\nchanged\nsecond\n']);
});

test('`withUser` gives its context to each step of a generator, and sees it end, fail or be left', async () => {
  const guide = await startGuide({
    'wrapped.ts': `
      import { Cluster, ServiceError } from 'chartmesh';
      import { startNode } from './node.ts';
      import { user, withUser } from './with-user.ts';
      async function* greet(count) {
        try {
          for (let index = 0; index < count; index++) yield user.getStore();
          if (count === 1) throw new ServiceError(400, 'too few');
        } finally {
          console.log('closed by', user.getStore());
        }
      }
      const plain = (input, call) => user.run(call.meta.user, () => greet(input));
      await startNode('wrapped');
      await Cluster.actors.serve('users', { greet: withUser(greet), plain });`,
  });
  const program = await guide.run('wrapped.ts');
  const users = guide.cluster.actors.service('users');
  await users.waitFor('greet');
  const read = async (method: string, user: string, count: number) => {
    const items: unknown[] = [];
    for await (const item of users.stream(method, count, { meta: { user } })) {
      if (items.push(item) === 3) break;
    }
    return items;
  };
  expect(await read('plain', 'ann', 2)).toEqual([undefined, undefined]);
  expect(await read('greet', 'ann', 2)).toEqual(['ann', 'ann']);
  await expect(read('greet', 'bob', 1)).rejects.toMatchObject({ code: 400 });
  expect(await read('greet', 'eve', 100_000)).toEqual(['eve', 'eve', 'eve']);
  await expect
    .poll(() => program.stdout.trim().split('\n'))
    .toEqual([
      'closed by undefined',
      ...['closed by ann', 'the stream of ann has ended'],
      ...['closed by bob', 'the stream of bob has ended'],
      ...['closed by eve', 'the stream of eve has ended'],
    ]);
});

test.each([
  ['arrives whole if the replicas share their storage', true, 'first second'],
  ['fails if each replica has its own storage', false, 'failed'],
])('an upload during a deploy %s', async (_, isShared, outcome) => {
  const shared = folderWith({ 'files/.keep': '' });
  const enter = isShared ? `process.chdir(${JSON.stringify(shared)});` : '';
  const guide = await startGuide({
    'files/.keep': '',
    'replica.ts': serving('uploads', enter),
    'sender.ts': `
      import { readFileSync } from 'node:fs';
      import { Cluster } from 'chartmesh';
      import { filter, firstValueFrom } from 'rxjs';
      import { startNode } from './node.ts';
      import { upload } from './uploads.ts';
      ${enter}
      await startNode('sender');
      const uploads = Cluster.actors.service('uploads');
      await uploads.waitFor('write');
      async function* body() {
        yield Buffer.from('first ');
        console.log('ready');
        const isReplaced = (nodes) => nodes.length === 1 && nodes[0].startsWith('new@');
        await firstValueFrom(uploads.replicas$.pipe(filter(isReplaced)));
        await uploads.waitFor('write');
        yield Buffer.from('second');
      }
      const read = (id) => readFileSync('files/' + id, 'utf8');
      console.log(await upload(body()).then(read, ({ reason }) => reason));
      await Cluster.stop();`,
  });
  const old = await guide.start('replica.ts');
  const sender = await guide.start('sender.ts');
  await guide.start('replica.ts', { NODE_NAME: 'new' });
  old.child.kill('SIGTERM');
  expect([await sender.exit(), sender.stdout, sender.stderr]).toEqual([
    0,
    `ready\n${outcome}\n`,
    '',
  ]);
});

test('without `Readable.from`, a download ends its method only at the chunk after the client has left', async () => {
  const gateway = replaced(
    FILES['gateway.ts'] ?? '',
    'Readable.from(stream), response',
    "stream, response.on('close', () => console.log('left'))",
  );
  const guide = await startGuide({ 'gateway.ts': gateway });
  const file = new PassThrough();
  await guide.cluster.actors.serve('ai', { download: () => file, answer: () => 'hi' });
  const { url, program } = await guide.startGateway();
  file.write('the first chunk');
  await (await fetch(`${url}/download`)).body?.cancel();
  await program.until(/left/);
  // A cancellation would arrive before this call.
  await (await fetch(`${url}/answer`)).text();
  expect(file.destroyed).toBe(false);
  file.write('the next chunk');
  await expect.poll(() => file.destroyed).toBe(true);
});
