import { describe, expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { defineKind, entities, memoryStore, sqliteStore } from '../../../src/durable/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';
import { openShop } from '../shop.ts';

test('`history` and the error of a command redact the `secretNames` in strings', async () => {
  const config = { secretNames: ['voucher'], store: memoryStore() };
  const { cli, node, orders, provider, stateOf } = await openShop(config);
  const text = 'no voucher=XMAS for token=abc';
  const src = fromPromise(() => Promise.reject(new Error(text)));
  const machine = createMachine({
    initial: 'trying',
    states: { trying: { invoke: { src: 'give', onError: 'failed' } }, failed: {} },
  }).provide({ actors: { give: src } });
  const kind = defineKind({ name: 'gifts', machine, history: { keepMs: 3_600_000 } });
  const gift = await entities(node.cluster, kind).create('g');
  await expect.poll(() => gift.snapshot()).toHaveProperty('value', 'failed');
  provider.error = text;
  await orders.get('o-1').ask({ type: 'pay' });
  await expect.poll(() => stateOf('o-1')).toHaveProperty('halted');

  const redacted = 'no voucher=[hidden] for token=[hidden]';
  expect((await cli('history', 'gifts/g')).stdout).toContain(redacted);
  expect((await cli('retry', 'orders/o-1')).stderr).toContain(redacted);
  expect((await cli('retry', 'orders/o-1', '--reveal')).stderr).toContain(text);
});

test('the API returns the full error of a halted entity, while commands hide the secret values that the error quotes', async () => {
  const node = await LocalNode.start({ store: memoryStore() });
  const whole = 'HTTP 500: DE8937 is closed for 0170123';
  const machine = createMachine({
    context: { iban: 'DE8937', mobile: '0170123', maxTokens: 500 },
    invoke: { src: 'pay', input: ({ context }) => ({ phone: context.mobile }) },
  }).provide({ actors: { pay: fromPromise(() => Promise.reject(new Error(whole))) } });
  const index = { bank: () => 'b' };
  const loans = entities(node.cluster, defineKind({ name: 'loans', machine, index }));
  const loan = await loans.create('l');
  await expect.poll(() => loan.snapshot()).toHaveProperty('halted', expect.stringContaining(whole));
  expect(await loans.list()).toMatchObject([{ halted: expect.stringContaining(whole) }]);

  const cli = (...args: string[]) => callProgram(args, { CHARTMESH_SEEDS: node.id });
  for (const filter of [[], ['--where', 'bank=b']]) {
    const { stdout } = await cli('ls', 'entities', 'loans', '--cause', 'HTTP 500', ...filter);
    expect(stdout).toContain('HTTP 500: [hidden] is closed for [hidden]');
  }
  expect((await cli('send', 'loans/l', 'go')).stderr).toContain('[hidden] is closed');
  expect((await cli('send', 'loans/l', 'go', '--reveal')).stderr).toContain(whole);
});

test('`ask`, `send`, a bulk `send` and `ls dead-letters` hide secret context values that an error message quotes', async () => {
  const node = await LocalNode.start({ store: memoryStore() });
  const guard = ({ context }: { context: Record<string, unknown> }) => {
    throw new Error(`account ${context.iban} is closed`);
  };
  const machine = createMachine({ context: { iban: 'DE8937' }, on: { pay: { guard } } });
  const loans = entities(node.cluster, defineKind({ name: 'loans', machine }));
  await (await loans.create('l')).post({ type: 'pay' });
  await expect.poll(() => loans.deadLetters()).toHaveLength(1);

  for (const args of [
    ['ask', 'loans/l', 'pay'],
    ['send', 'loans/l', 'pay'],
    ['send', 'loans', 'pay', '--key-prefix', 'l', '--yes'],
    ['ls', 'dead-letters'],
  ]) {
    const printed = async (...more: string[]) =>
      JSON.stringify(await callProgram([...args, ...more], { CHARTMESH_SEEDS: node.id }));
    expect(await printed()).toContain('account [hidden] is closed');
    expect(await printed('--reveal')).toContain('account DE8937 is closed');
  }
});

describe('`chartmesh history`', () => {
  test('hides secret context values that an error message quotes, and names who retried the entity', async () => {
    const file = newFile();
    const node = await LocalNode.start({ store: sqliteStore(file) });
    const failing = fromPromise(() => Promise.reject(new Error('account DE8937 is closed')));
    let calls = 0;
    const once = fromPromise(async () => {
      calls += 1;
      if (calls === 1) throw new Error('down');
    });
    const machine = createMachine({
      context: { iban: 'DE8937' },
      initial: 'checking',
      states: {
        checking: { invoke: { src: 'check', onDone: 'paying' } },
        paying: { invoke: { src: 'pay', onError: 'failed' } },
        failed: {},
      },
    }).provide({ actors: { check: once, pay: failing } });
    const kind = defineKind({ name: 'loans', machine, history: { keepMs: 3_600_000 } });
    const loans = entities(node.cluster, kind);
    const loan = await loans.create('l');
    await expect.poll(() => loan.snapshot()).toHaveProperty('halted');
    await loans.retry('l', { by: 'mira@bank.example' });
    await expect.poll(() => loan.snapshot()).toHaveProperty('value', 'failed');

    const env = { CHARTMESH_SEEDS: node.id };
    const live = await callProgram(['history', 'loans/l'], env);
    const revealed = await callProgram(['history', 'loans/l', '--reveal'], env);
    await node.cluster.stop();
    const stored = await callProgram(['history', 'loans/l', '--store', file], {});
    for (const { stdout } of [live, stored]) {
      expect(stdout).toContain('account [hidden] is closed');
      expect(stdout).toMatch(/\(retried\) +mira@bank\.example/);
    }
    expect(revealed.stdout).toContain('account DE8937 is closed');
  });
});
