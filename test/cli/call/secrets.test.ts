import { expect, test } from 'vitest';
import { run } from '../../../src/cli/run.ts';
import { hidden, isSecretName, redactedError, shown } from '../../../src/redaction/redaction.ts';
import { LocalNode } from '../../support/local-node.ts';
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
      `{"status":"active","value":"open","context":{"currency":"EUR","notes":1,${fields}},"revision":1}\n`,
    ]);
  },
);

test('secrets are redacted in the text of an error that has become plain data', () => {
  const value = { lastError: { cause: { message: 'bad token=abc' } }, note: 'token=abc' };
  const expected = { lastError: { cause: { message: 'bad token=[hidden]' } }, note: 'token=abc' };
  expect(hidden(value, isSecretName)).toEqual(expected);
  expect(shown(value, isSecretName)).toEqual(expected);
});

test.each([
  [{ maxTokens: 500, email_count: 503 }, 'HTTP 500 or 503', 'HTTP 500 or 503'],
  [{ cvv: 123 }, '123, not 41234 or a123: (123)', '[hidden], not 41234 or a123: ([hidden])'],
  [{ cardAccount: 4711, cards: [4712] }, '4711 4712', '[hidden] [hidden]'],
  [{ token: 'k3y4j9x2' }, 'Bearer%20k3y4j9x2', 'Bearer%20[hidden]'],
])('given the context %j, the error %j is shown as %j', (value, error, expected) => {
  expect(redactedError(error, value, isSecretName)).toBe(expected);
});
