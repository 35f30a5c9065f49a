import { expect, test } from 'vitest';
import { readDuration } from '../../../src/cli/terminal/durations.ts';
import { jsonText, Printer } from '../../../src/cli/terminal/printer.ts';

function printed(print: (printer: Printer) => void, terminal: { readonly columns?: number } = {}) {
  let text = '';
  const write = (more: string) => {
    text += more;
  };
  print(new Printer({ write, isTTY: terminal.columns !== undefined, ...terminal }, false));
  return text;
}

const long = 'x'.repeat(90);
const list = (printer: Printer) =>
  printer.list([{ name: long, size: 7 }], { name: ({ name }) => name, size: ({ size }) => size });

test('a table is truncated to the width of a terminal, but printed in full to a pipe', () => {
  expect(printed(list)).toBe(`name${' '.repeat(88)}size\n${long}  7\n`);
  expect(printed(list, { columns: 20 })).toBe(`name            size\n${'x'.repeat(13)}…  7\n`);
});

test('later pages of a list continue the table without repeating its header', () => {
  const rows = (printer: Printer) => {
    for (const page of [['a'], ['long'], []]) {
      printer.list(page, { name: (name) => name, size: ({ length }) => length });
    }
  };
  expect(printed(rows)).toBe('name  size\na     1\nlong  4\n');
});

test('a state change is printed on one line, truncated to the width of a terminal', () => {
  const change = (printer: Printer) => printer.change({ value: 'open', context: { long } });
  expect(printed(change)).toBe(`{ value: 'open', context: { long: '${long}' } }\n`);
  expect(printed(change, { columns: 24 })).toBe("{ value: 'open', contex…\n");
});

test('control characters in a table cell are replaced, so that they cannot act on the terminal', () => {
  const evil = (printer: Printer) => printer.list(['a\u001b[2J\nb'], { name: (name) => name });
  expect(printed(evil)).toBe('name\na\ufffd[2J\ufffdb\n');
});

test('`--json` prints values that JSON lacks, such as BigInt, Map and Error, as their nearest equivalent', () => {
  const value = {
    ...{ big: 5n, not: Number.NaN, bytes: new Uint8Array([1, 2]), at: new Date(0) },
    ...{ map: new Map([['a', new Set([1])]]), error: new RangeError('far') },
  };
  expect(JSON.parse(jsonText(value))).toEqual({
    ...{ big: '5', not: 'NaN', bytes: 'AQI=', at: '1970-01-01T00:00:00.000Z' },
    ...{ map: [['a', [1]]], error: { name: 'RangeError', message: 'far' } },
  });
  expect(jsonText(undefined)).toBe('null');
});

test('a duration is parsed from forms such as 1.5h', () => {
  const read = ['30s', '1.5h', '2 d'].map((text) => readDuration('older', text));
  expect(read).toEqual([30_000, 5_400_000, 172_800_000]);
});

test.each([
  [false, "{ name: 'a\\u202eb' }\n"],
  [true, '{"name":"a\\u202eb"}\n'],
])('a printed value shows a bidirectional override as an escape (JSON: %s)', (isJson, text) => {
  const written: string[] = [];
  new Printer({ write: (line) => written.push(line) }, isJson).value({ name: 'a\u202eb' });
  expect(written).toEqual([text]);
});

test('a change is printed on one line, and keeps a long run of spaces inside a string', () => {
  const spaces = ' '.repeat(1_000_000);
  const error = Object.assign(new Error(), { stack: 'no card\n\n    at pay' });
  const text = printed((printer) => printer.change({ text: `a${spaces}b`, error }));
  expect(text.replace(spaces, '_')).toBe("{ text: 'a_b', error: no card at pay }\n");
});
