/** What nodes know about the code of their kinds, in the console and in `doctor`. */
import { expect, test } from 'vitest';
import { createMachine, fromTransition } from 'xstate';
import type { ClusterView, MachineView, Overview } from '../../../src/console/protocol/views.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { NotDurableError } from '../../../src/errors/machines.ts';
import { EntitiesLeftBehindError } from '../../../src/errors/stores.ts';
import { KindWarnings } from '../../../src/inventory/kind-warnings.ts';
import { sequence } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { consoleOf } from '../client.ts';

const plain = { name: 'orders', machine: createMachine({}) };

async function started(store = memoryStore(), nodeName = 'a') {
  const { cluster, id } = await LocalNode.start({ store, nodeName });
  const cli = (command: string) => callProgram([command, '--strict', '--seed', id]);
  const titles = async () =>
    (await consoleOf(cluster).view<Overview>('overview')).problems.map(({ title }) => title);
  return { cluster, id, cli, titles, store };
}

const passesWith = (text: string) => ({ code: 0, stdout: expect.stringContaining(text) });

test('a warning about a part that hides a field of the input is shown until the kind is served again, and fails no command', async () => {
  const { cluster, cli, titles } = await started();
  const machine = sequence<object>()
    .step('box', async () => 1)
    .done();
  const orders = entities(cluster, defineKind({ name: 'orders', machine }));
  await orders.create('o/1', { box: 2 });
  expect(await cli('doctor')).toMatchObject(passesWith('orders/o/1: '));
  expect(await titles()).toEqual([expect.stringContaining('box')]);
  expect(await cli('ls')).toMatchObject({ code: 0, stderr: '' });
  await orders.stop();
  await entities(cluster, defineKind({ name: 'orders', machine })).started;
  expect(await cli('doctor')).toMatchObject(passesWith('no problem found'));
});

test('`doctor` reports a kind that remembers idempotency keys for only a moment', async () => {
  const { cluster, cli } = await started();
  await entities(cluster, defineKind({ ...plain, onceForMs: 24 })).started;
  expect(await cli('doctor')).toMatchObject(passesWith('for only 24 ms'));
});

test('the console and `doctor` report entities that were left in the old store when their kind got its own store', async () => {
  const { cluster, cli, titles } = await started();
  const orders = entities(cluster, defineKind(plain));
  await orders.create('o-1');
  await orders.stop();
  await entities(cluster, defineKind(plain), { store: memoryStore() }).started;
  await expect.poll(titles).toEqual([expect.stringContaining('has its own store')]);
  expect(await cli('doctor')).toMatchObject(passesWith('`chartmesh move`'));
});

test.each([
  ['a statechart', plain.machine],
  ['other logic', fromTransition(() => 0, 0)],
])(
  'the console and `doctor` name the nodes that differ in the version and the feeds of a kind with %s',
  async (_, machine) => {
    const a = await started();
    const b = await started(a.store, 'b');
    await entities(a.cluster, defineKind({ name: 'orders', machine, feeds: ['mail'] })).started;
    await entities(
      b.cluster,
      defineKind({ name: 'orders', machine, version: 2, feeds: ['mail', 'tax'] }),
    ).started;
    await expect
      .poll(a.titles)
      .toEqual([
        expect.stringContaining('orders: the nodes have different versions'),
        expect.stringContaining('orders: the feed tax is not declared on'),
      ]);
    const result = await a.cli('doctor');
    for (const text of [`2 on ${b.id}`, `tax is not declared on ${a.id}\n`, 'backfill orders tax'])
      expect(result).toMatchObject(passesWith(text));
  },
);

test('a node keeps the latest five different warnings of each code, without secrets', () => {
  const warnings = new KindWarnings();
  const add = (error: Error) => warnings.add('orders', error, (name) => name === 'pin');
  add(new EntitiesLeftBehindError('orders'));
  for (const text of [...'abcdee', 'pin=1']) add(new NotDurableError(text, 'Fix it.'));
  add(new Error('other'));
  expect(warnings.all.map(({ text }) => text)).toEqual([
    'pin=[hidden]',
    ...'edcb',
    expect.stringContaining('own store'),
  ]);
});

test('the console and `doctor` name the node that runs no jobs because of a higher `minorVersion`, and list the jobs in the new part', async () => {
  const a = await started();
  const b = await started(a.store, 'b');
  const steps = sequence().step('send', () => {});
  await entities(a.cluster, defineKind({ name: 'mails', machine: steps.done() })).started;
  const machine = steps.sleep('rest', 3_600_000).done();
  const mails = entities(b.cluster, defineKind({ name: 'mails', machine, minorVersion: 3 }));
  await mails.started;
  await expect
    .poll(a.titles)
    .toEqual([expect.stringContaining('mails: the nodes have different versions')]);
  const result = await a.cli('doctor');
  for (const text of [`1 with minorVersion 3 on ${b.id}; 1 on ${a.id}`, `none run on ${a.id}.`])
    expect(result).toMatchObject(passesWith(text));

  await mails.create('m1');
  await expect.poll(() => mails.count({ status: 'delayed' })).toBe(1);
  const list = ['ls', 'entities', 'mails', '--state', 'rest', '--seed', a.id];
  expect(await callProgram(list)).toMatchObject(passesWith('m1'));
  expect(await callProgram([...list, '--status', 'delayed'])).toMatchObject(passesWith('m1'));
  const ops = consoleOf(a.cluster);
  expect((await ops.view<Overview>('overview')).problems[0]?.detail).toContain(`run on ${a.id}.`);
  const place = { machine: 'entity:mails', state: 'sequence.rest' };
  expect(await ops.view<MachineView>('machine', place)).toMatchObject({
    versions: [
      { version: 1, minorVersion: 3, nodes: ['b'] },
      { version: 1, nodes: ['a'] },
    ],
    page: { rows: [{ key: 'm1' }] },
  });
  expect((await ops.view<ClusterView>('cluster')).nodes.map(({ kinds }) => kinds)).toMatchObject([
    [{ isOlder: true, differs: true }],
    [{ isOlder: false, differs: true, minorVersion: 3 }],
  ]);
});
