import { expect, test } from 'vitest';
import { nextCronTime } from '../../../src/machine.ts';

test.for([
  ['0 6 * * *', '2027-03-27T04:59:59.999Z', '2027-03-27T05:00Z'],
  ['0 6 * * *', '2027-03-27T05:00Z', '2027-03-28T04:00Z'],
  ['30 2 * * *', '2027-10-31T00:30Z', '2027-11-01T01:30Z'],
  ['0 0 1 1 *', '2899-06-01T00:00Z', '2899-12-31T23:00Z'],
] as const)('`nextCronTime` of %s in Prague, after %s, is %s', ([pattern, after, next]) => {
  for (const given of [new Date(after), Date.parse(after)])
    expect(nextCronTime(pattern, 'Europe/Prague', given)).toBe(Date.parse(next));
});

test.for([undefined, null, '2027', Number.NaN, new Date(Number.NaN), -1, 9e15])(
  '`nextCronTime` refuses %s as its starting time',
  (after) => {
    expect(() => nextCronTime('0 6 * * *', 'UTC', after as number)).toThrow(
      'nextCronTime takes a date',
    );
  },
);

test('`nextCronTime` refuses an invalid pattern or zone', () => {
  expect(() => nextCronTime('0 0 31 2 *', 'UTC', 0)).toThrow('never matches');
  expect(() => nextCronTime('0 6 * * *', 'Mars', 0)).toThrow('IANA time zone');
});
