/** Tests the input of commands as users type it, and as shells and editors encode it. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readSeconds } from '../../../src/cli/call/arguments.ts';
import { dueText, durationIn } from '../../../src/cli/terminal/durations.ts';
import { eventIn, jsonIn, readEvent, textFor } from '../../../src/cli/terminal/events.ts';
import { Printer } from '../../../src/cli/terminal/printer.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { openShop, typed } from '../shop.ts';
import { fileWith } from './typing.fixtures.ts';

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');
const PAY = '{"type":"pay","for":"Zoë"}';

test.each([
  ['a byte order mark', `\ufeff${PAY}\r\n`],
  ['UTF-16', utf16(PAY)],
  ['UTF-16 with the high byte first', utf16(PAY).swap16()],
])(
  'an event that is encoded with %s can be read from a file or from standard input',
  async (_, content) => {
    const file = fileWith(content);
    for (const argument of [`@${file}`, `'@${file}'`, '-']) {
      const text = await textFor(argument, { stdin: typed(content) });
      expect(readEvent(text)).toEqual({ type: 'pay', for: 'Zoë' });
    }
  },
);

test('an event in a legacy encoding is refused', async () => {
  const content = Buffer.from(PAY, 'latin1');
  for (const argument of [`@${fileWith(content)}`, '-']) {
    const read = textFor(argument, { stdin: typed(content) });
    await expect(read).rejects.toThrow('is not encoded as UTF-8');
  }
});

test.each([
  ['{\n  "type": "pay",\n}\n', 'at position 19'],
  ['\n {"type":"pay"} {}', 'at position 17'],
  ['{"type": pay}', "Unexpected token 'p'"],
])('the JSON syntax error in the event %j is reported with "%s"', (text, place) => {
  expect(() => readEvent(text)).toThrow(place);
});

test('the quotes and backslashes that Windows shells pass on are stripped', async () => {
  for (const argument of [`'${PAY}'`, PAY.replaceAll('"', '\\"'), `\ufeff${PAY}`]) {
    expect(readEvent(await textFor(argument, {}))).toEqual({ type: 'pay', for: 'Zoë' });
  }
  const { code, stderr } = await callProgram(['send', 'orders/o-1', '{type:pay}']);
  expect(code).toBe(2);
  expect(stderr).toContain(
    "Windows shells remove the double quotes. On Windows, pass a file, such as '@event",
  );
});

test('invalid JSON in a file is reported with the file and the position, and without advice on shells', async () => {
  const file = fileWith('{\n  type: "pay"\n}');
  const { code, stderr } = await callProgram(['ask', 'orders/o-1', `@${file}`]);
  expect(code).toBe(2);
  expect(stderr).toContain(`the event in the file "${file}" is not valid JSON: `);
  expect(stderr).toContain('at position 4');
  expect(stderr).not.toMatch(/Windows|single quotes/);
});

test('invalid JSON in standard input is reported with that source', async () => {
  await expect(eventIn('-', { stdin: typed('{type}') })).rejects.toThrow(
    'the event in standard input is not valid JSON',
  );
  await expect(jsonIn('-', { stdin: typed('{id}') }, 'the output', '{}')).rejects.toThrow(
    'the output in standard input is not valid JSON',
  );
});

test('a bare event type may contain colons, slashes and non-ASCII letters, but must not look like a JSON file name', () => {
  const types = ['order:paid', 'cart/add', 'prüfen'];
  expect(types.map((type) => readEvent(type))).toEqual(types.map((type) => ({ type })));
  expect(() => readEvent('events/pay.json')).toThrow('is not valid JSON');
});

test('an event is refused if it contains an integer that JavaScript would round', () => {
  expect(() => readEvent('{"type":"set","id":1234567890123456789}')).toThrow(
    'the event cannot be read: the number at "id" is so large that it would be rounded, so write it as a string',
  );
  for (const text of ['[-9007199254740993]', '9007199254740993.0', '[1e999]']) {
    expect(() => readEvent(text)).toThrow('would be rounded');
  }
  expect(readEvent('["\\"1234567890123456789",9007199254740991,0.12345678901234567890]')).toEqual([
    '"1234567890123456789',
    9007199254740991,
    0.12345678901234568,
  ]);
});

test('a duration argument may combine several units, as in 1h30m', () => {
  const times = ['10m', '1h30m', '1h 30min', '1w', '250ms', '', '10', '1h30', '3 months', '-1h'];
  expect(times.map(durationIn)).toEqual([
    600_000,
    5_400_000,
    5_400_000,
    604_800_000,
    250,
    null,
    null,
    null,
    null,
    null,
  ]);
  expect(['2m', '0.5'].map(readSeconds)).toEqual([120_000, 500]);
});

test('an overdue timer is printed with the time by which it is overdue', () => {
  const texts = [15_000, 9_500, 3_000].map((due) => dueText(due, 10_000));
  expect(texts).toEqual(['in 5 s', 'in 0 s', '7 s overdue']);
});

const SECRET = '0123456789abcdef0123456789abcdef';

test.each([
  ['a line break that the node has kept', `${SECRET}\n`, `${SECRET}\n`],
  ['a byte order mark', `\ufeff${SECRET}\r\n`, SECRET],
  ['UTF-16', utf16(`${SECRET}\r\n`), SECRET],
  ['bytes that are not text', Buffer.alloc(32, 0xfe), Buffer.alloc(32, 0xfe)],
  ['such bytes, which the node has read as text', Buffer.alloc(32, 0xfe), '\ufffd'.repeat(32)],
])('`--secret-file` accepts a file with %s', async (_, content, clusterSecret) => {
  const node = await LocalNode.start({ nodeName: 'shop', clusterSecret });
  const args = ['--seed', node.id, '--secret-file', fileWith(content)];
  expect(await callProgram(['members', ...args])).toMatchObject({ code: 0, stderr: '' });
});

test('`--version` prints the package version', async () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  expect(await callProgram(['--version'])).toEqual({ code: 0, stdout: `${version}\n`, stderr: '' });
});

test('a narrow terminal truncates other columns, and never a key', () => {
  let text = '';
  const write = (more: string) => {
    text += more;
  };
  const row = { key: 'k'.repeat(36), error: 'e'.repeat(30) };
  const columns = { key: () => row.key, error: () => row.error };
  new Printer({ write, isTTY: true, columns: 40 }, false).list([row], columns, ['key']);
  expect(text.split('\n')[1]).toBe(`${row.key}  eeeeeeeee…`);
});

test("line breaks in an entity's key or error are escaped, so that they cannot forge log lines", async () => {
  const texts: string[] = [];
  const log = (_: unknown, text: string) => void texts.push(text);
  const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: log };
  const { orders, provider } = await openShop({ logger });
  provider.error = 'down\r\nforged';
  orders.get('o-1\nsecond \u001b[31m\u202e').send({ type: 'pay' });
  await expect
    .poll(() => texts)
    .toEqual([
      'chartmesh entity orders/o-1\\nsecond \\u001b[31m\\u202e is halted: Error: down\\u000d\\nforged. Fix the cause, then call retry(key) or run `chartmesh retry`. If a retry cannot succeed, see `chartmesh resolve` and `chartmesh retry --event`.',
    ]);
});

test('SECURITY.md states that a guest holds the same secret as a member of the cluster', () => {
  expect(readFileSync('SECURITY.md', 'utf8')).toContain('A guest has the same secret as a member');
});

test.each([
  [`${'['.repeat(500_000)}${']'.repeat(500_000)}`, 'the event cannot be read'],
  ['a:'.repeat(200_000).concat('!'), 'is not valid JSON'],
])('a huge event file that is too deep or is not JSON is refused (case %#)', (text, problem) => {
  expect(() => readEvent(text)).toThrow(problem);
});

test('an event that is nested too deeply for a message is refused, and creates no entity', async () => {
  const { cli, stateOf } = await openShop();
  const event = `{"type":"pay","data":${'['.repeat(100)}${']'.repeat(100)}}`;
  const { code, stderr } = await cli('send', 'orders/o-1', event);
  expect([code, stderr]).toEqual([1, expect.stringMatching(/deep|nest/)]);
  expect(await stateOf('o-1')).toBeUndefined();
});
