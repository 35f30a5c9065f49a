import { expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { run } from '../../../src/cli/run.ts';
import { defineKind, entities, memoryStore, sqliteStore } from '../../../src/durable/index.ts';
import { hidden, isSecretName, redactedError, shown } from '../../../src/inventory/redaction.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describeSqlite, newFile } from '../../support/sqlite.ts';
import { openShop } from '../shop.ts';

test('secrets are redacted at any depth, and everything else is unchanged', () => {
  const same = { at: new Date(0), big: 5n, long: 'x'.repeat(2_000), pin: null };
  const value = { ...same, users: [new Map([['password', 1]])], lastError: 'bad pin: 1234' };
  expect(hidden({ ...value, error: new RangeError('token=abc') }, isSecretName)).toEqual({
    ...same,
    users: [new Map([['password', '[hidden]']])],
    lastError: 'bad pin: [hidden]',
    error: { name: 'RangeError', message: 'token=[hidden]' },
  });
});

test.each([
  [[], '"token":"[hidden]","voucher":"[hidden]"'],
  [['--reveal'], '"token":"abc","voucher":"XMAS"'],
])(
  '`watch` with the flags %j prints %s, and exits when its output is closed',
  async (more, fields) => {
    // The command connects through a node whose `secretNames` does not include `voucher`.
    const door = await LocalNode.start({ nodeName: 'door' });
    const { orders } = await openShop({ secretNames: ['voucher'], seeds: [door.id] });
    await expect.poll(() => door.cluster.getConnectedNodeCount()).toBe(1);
    const env = { CHARTMESH_SEEDS: door.id };
    await orders.get('o-1').ask({ type: 'order:note' });
    const reader = new AbortController();
    const printed: string[] = [];
    const write = (text: string) => {
      printed.push(text);
      reader.abort();
    };
    const output = { write, unread: reader.signal };
    const args = ['watch', 'orders/o-1', '--json', ...more];
    expect(await run(args, { env, stdout: output, stderr: output })).toBe(0);
    expect(printed).toEqual([
      `{"status":"active","value":"open","context":{"currency":"EUR","notes":1,${fields}}}\n`,
    ]);
  },
);

test('secrets are redacted in the text of an error that has become plain data', () => {
  const value = { lastError: { cause: { message: 'bad token=abc' } }, note: 'token=abc' };
  const expected = { lastError: { cause: { message: 'bad token=[hidden]' } }, note: 'token=abc' };
  expect(hidden(value, isSecretName)).toEqual(expected);
  expect(shown(value, isSecretName)).toEqual(expected);
});

test('`history` and the error of a command redact the `secretNames` in strings', {
  tags: 'slow',
}, async () => {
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

test.each([
  [{ maxTokens: 500, email_count: 503 }, 'HTTP 500 or 503', 'HTTP 500 or 503'],
  [{ cvv: 123 }, '123, not 41234 or a123: (123)', '[hidden], not 41234 or a123: ([hidden])'],
  [{ cardAccount: 4711, cards: [4712] }, '4711 4712', '[hidden] [hidden]'],
  [{ token: 'k3y4j9x2' }, 'Bearer%20k3y4j9x2', 'Bearer%20[hidden]'],
])('given the context %j, the error %j is shown as %j', (value, error, expected) => {
  expect(redactedError(error, value, isSecretName)).toBe(expected);
});

test('the API returns the full error of a halted entity, while commands hide the secret values that the error quotes', {
  tags: 'slow',
}, async () => {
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

test('`ask`, `send`, a bulk `send` and `ls dead-letters` hide secret context values that an error message quotes', {
  tags: 'slow',
}, async () => {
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

describeSqlite('`chartmesh history`', () => {
  test('hides secret context values that an error message quotes, and names who retried the entity', {
    tags: 'slow',
  }, async () => {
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
