/** `ls limits`, `pause` and `resume`. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { limit, step } from '../../../src/machine.ts';
import { consoleOf } from '../../console/client.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

async function mailer(guestsMayManage = true) {
  const sent: unknown[] = [];
  const mail = limit('mail', { concurrency: 2, rate: { count: 50, perMs: 60_000 } });
  const send = step(async () => sent.push('mail'), { limit: mail });
  const machine = setup({ actors: { send } }).createMachine({ invoke: { src: 'send' } });
  const node = await LocalNode.start({ guestsMayManage, store: memoryStore() });
  const serve = (name: string) => entities(node.cluster, defineKind({ name, machine }));
  const [news, receipts] = [serve('news'), serve('receipts')];
  await Promise.all([news.started, receipts.started]);
  const cli = (...args: readonly string[]) =>
    callProgram(args, { CHARTMESH_SEEDS: node.id, USER: 'ada' });
  return { news, sent, cli };
}

test('after `pause`, a limit starts no step and is shown as paused by `ls limits` and `doctor`, until `resume`', async () => {
  const { news, sent, cli } = await mailer();
  expect(await cli('pause', 'mail')).toMatchObject({
    code: 0,
    stdout: 'the limit mail is paused until resumed\n',
  });
  await news.create('a');
  const cells = async () => (await cli('ls', 'limits')).stdout.split('\n')[1]?.split(/ {2,}/);
  await expect
    .poll(cells)
    .toEqual([
      'mail',
      '0 of 2',
      '1',
      '0 of 50 per 60 s',
      'until resumed, by chartmesh:ada',
      'news, receipts',
    ]);
  expect((await cli('doctor')).stdout).toContain(
    'the limit mail is paused until resumed, by chartmesh:ada; waiting steps: 1\n  To end the pause, run: chartmesh resume mail',
  );
  expect(sent).toEqual([]);
  expect(await cli('resume', 'mail')).toMatchObject({
    code: 0,
    stdout: 'the limit mail is resumed\n',
  });
  await expect.poll(() => sent).toEqual(['mail']);
});

test('`doctor` reports a very long pause of a limit that `retryAfterMs` has caused, but not once an operator has replaced it', async () => {
  const mail = limit('mail', { concurrency: 2, pauseOnRetryAfter: true });
  const send = step(() => Promise.reject({ retryAfterMs: Date.now() }), {
    limit: mail,
    retries: 0,
  });
  const machine = setup({ actors: { send } }).createMachine({
    invoke: { src: 'send', onError: {} },
  });
  const node = await LocalNode.start({ guestsMayManage: true, store: memoryStore() });
  await entities(node.cluster, defineKind({ name: 'news', machine })).create('a');
  const cli = (...args: readonly string[]) => callProgram(args, { CHARTMESH_SEEDS: node.id });
  const found = async () => (await cli('doctor', '--json')).stdout;
  await expect.poll(found).toContain('"trouble":"long_pause"');
  expect(await cli('doctor', '--strict')).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/mail is paused for 24 d.*chartmesh resume mail.*not a date/s),
  });
  await cli('pause', 'mail', '--for', '2h');
  expect(await found()).not.toContain('long_pause');
});

test('`pause --for` pauses a limit for the given duration, and refuses an invalid one', async () => {
  const { cli } = await mailer();
  expect((await cli('pause', 'mail', '--for', '90m')).stdout).toBe(
    'the limit mail is paused for 1.5 h\n',
  );
  expect((await cli('ls', 'limits', 'news')).stdout).toContain('for 1.4 h, by chartmesh:ada');
  expect(await cli('pause', 'mail', '--for', 'long')).toMatchObject({ code: 2 });
});

test('`pause` says which earlier pause it replaces', async () => {
  const { cli } = await mailer();
  await cli('pause', 'mail');
  expect((await cli('pause', 'mail', '--for', '10m')).stdout).toBe(
    'the limit mail is paused for 10 min\nthis replaces the pause until resumed, by chartmesh:ada\n',
  );
});

test('`pause` lists the existing limits if the name is misspelt, and needs `guestsMayManage`', async () => {
  const { cli } = await mailer(false);
  expect((await cli('pause', 'mial')).stderr).toContain(
    'no served kind uses the limit "mial"; there are "mail"',
  );
  expect((await cli('pause', 'mail')).stderr).toContain('guestsMayManage');
});

test.each([
  ['--state', 'working'],
  ['--where', 'tenant=acme'],
])('cancelling a backlog with %s starts none of its waiting jobs', async (...filter) => {
  let calls = 0;
  const render = step(
    ({ signal }) => {
      calls += 1;
      return new Promise((resolve) => signal.addEventListener('abort', resolve));
    },
    { concurrency: 2, timeoutMs: 600_000 },
  );
  const machine = setup({ actors: { render } }).createMachine({
    initial: 'working',
    states: { working: { invoke: { src: 'render' }, on: { cancel: 'cancelled' } }, cancelled: {} },
  });
  const node = await LocalNode.start({ store: memoryStore() });
  const jobs = entities(
    node.cluster,
    defineKind({ name: 'jobs', machine, index: { tenant: () => 'acme' } }),
  );
  for (let n = 10; n < 80; n += 1) await jobs.create(`j${n}`);
  await callProgram(['send', 'jobs', 'cancel', ...filter, '--yes'], { CHARTMESH_SEEDS: node.id });
  expect([await jobs.count({ in: 'cancelled' }), calls]).toEqual([70, 2]);
});

test("a limit that is computed from a step's input is unknown until a step uses it, and `ls limits`, `pause` and the console say so", async () => {
  const send = step(async () => {}, { limit: () => limit('mail', { concurrency: 2 }) });
  const machine = setup({ actors: { send } }).createMachine({ invoke: { src: 'send' } });
  const node = await LocalNode.start({ guestsMayManage: true, store: memoryStore() });
  const news = entities(node.cluster, defineKind({ name: 'news', machine }));
  await news.started;
  const cli = (...args: readonly string[]) => callProgram(args, { CHARTMESH_SEEDS: node.id });
  const gap =
    'the steps of news choose their limits from their input, and a limit is unknown until a step has chosen it';
  expect(await cli('ls', 'limits')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(gap),
  });
  expect((await cli('pause', 'mail')).stderr).toContain(gap);
  expect(await consoleOf(node.cluster).view('limits')).toEqual({ limits: [], failures: [gap] });

  await news.create('a');
  await expect.poll(async () => (await cli('ls', 'limits')).stdout).toContain('mail');
  expect((await cli('pause', 'mail')).code).toBe(0);
});

test('`ls limits` and the console show perNode', async () => {
  const print = step(async () => {}, { limit: limit('browsers', { perNode: 2 }) });
  const machine = setup({ actors: { print } }).createMachine({ invoke: { src: 'print' } });
  const node = await LocalNode.start({ store: memoryStore() });
  await entities(node.cluster, defineKind({ name: 'pdfs', machine })).started;
  const { stdout } = await callProgram(['ls', 'limits'], { CHARTMESH_SEEDS: node.id });
  expect(stdout).toMatch(/browsers +0, up to 2 per node/);
  expect(await consoleOf(node.cluster).view('limits')).toMatchObject({ limits: [{ perNode: 2 }] });
});
