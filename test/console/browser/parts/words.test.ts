import { expect, test } from 'vitest';
import {
  commandFor,
  countdown,
  dateIn,
  parseObject,
  sizeText,
} from '../../../../src/console/browser/parts/words.ts';
import { shown } from '../../../../src/redaction/redaction.ts';

test('an overdue delay is shown as late', () => {
  expect([86_400_000, 65_000, -1_000, -120_000].map(countdown)).toEqual([
    ...['in 1 d', 'in 1:05', 'in 0:00', '2 min late'],
  ]);
});

test.each([
  ['entity:orders', 'o-17', 'orders/o-17'],
  ['entity:orders', 'a; echo $(id)', "'orders/a; echo $(id)'"],
  ['entity:orders', "it's", "'orders/it'\\''s'"],
  ['entity:orders', 'a\u202eb', "'orders/a'$'\\u202e''b'"],
  ['actor:cart', '16', 'cart/16@web'],
])(
  'the `send` command that the console shows for %s %s quotes its target as a single shell word',
  (machine, key, target) => {
    const command = commandFor({ machine, key, status: 'active', nodeName: 'web' });
    expect(command).toBe(`npx chartmesh send ${target} EVENT`);
  },
);

test.each([
  [{ id: 'ship' }, 'npx chartmesh retry orders/a'],
  [{ id: 'ship', isAbandoned: true }, 'npx chartmesh resolve orders/a ship --output JSON'],
] as const)('for a halted entity with the work %j, the console suggests `%s`', (work, command) => {
  const entity = { machine: 'entity:orders', key: 'a', status: 'halted', nodeName: 'web' };
  expect(commandFor({ ...entity, work: [work] })).toBe(command);
});

test.each([
  ['{ id: 1 }', 'The changes cannot be read as JSON'],
  ['{ "id": 12345678901234567890 }', 'so large that it would be rounded'],
  ['[1]', 'The changes must be a JSON object'],
])('the console refuses the typed changes %s with an explanation', (text, message) => {
  expect(() => parseObject(text, 'The changes')).toThrow(message);
});

test('the console shows a number as a date only if it is a plausible timestamp in a field with a name such as `filedAt`', () => {
  const noon = new Date(2027, 0, 5, 12).getTime();
  expect(dateIn('filedAt', noon)).toBe('5 Jan 2027, 12:00:00');
  expect([dateIn('format', noon), dateIn('retryAt', 3)]).toEqual([undefined, undefined]);
});

test('the size of a list includes the items that its node has not sent', () => {
  const sizes = [1, 100, 101, 600].map((length) => {
    const list = shown(Array(length).fill('7 more'), () => false);
    return sizeText(list as object);
  });
  expect(sizes).toEqual(['1 item', '100 items', '101 items', '600 items']);
});
