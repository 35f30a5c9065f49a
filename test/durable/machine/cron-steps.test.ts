/** Steps of a cron pattern that have a start but no end. */
import { expect, test } from 'vitest';
import { nextCronTime } from '../../../src/machine.ts';

test.each([
  ['0/5 * * * *', '2027-01-01T00:51Z', '2027-01-01T00:55Z'],
  ['0 0/5 * * * *', '2027-01-01T00:55Z', '2027-01-01T01:00Z'],
  ['1,20/15 * * * *', '2027-01-01T00:01Z', '2027-01-01T00:20Z'],
  ['0 5/6 * * *', '2027-01-01T18:00Z', '2027-01-01T23:00Z'],
  ['0 0 1/10 MAR/3 *', '2027-12-22T00:00Z', '2027-12-31T00:00Z'],
  // The hour from 01:00 repeats on this day.
  ['0/30 0/1 * * *', '2027-10-31T00:30Z', '2027-10-31T01:00Z'],
])('in London, the next time of %s after %s is %s', (pattern, after, next) => {
  expect(new Date(nextCronTime(pattern, 'Europe/London', new Date(after)))).toEqual(new Date(next));
});

test.each(['60/5 * * * *', '0/0 * * * *', '0 0 * * 1/2'])('%s is refused', (pattern) => {
  expect(() => nextCronTime(pattern, 'UTC', 0)).toThrow('is not understood');
});
