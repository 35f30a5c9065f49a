import { expect, test } from 'vitest';
import {
  addressOf,
  failedIn,
  type Place,
  placeAt,
  withFilters,
} from '../../../src/console/protocol/place.ts';

const machine = 'entity:orders';

test.each<[Place, string]>([
  [{}, '/'],
  [{ machine }, '/entities/orders'],
  [{ machine, key: 'A109:1' }, '/entities/orders/A109:1'],
  [{ machine, key: 'a/b?c#d %' }, '/entities/orders/a%2Fb%3Fc%23d%20%25'],
  [{ machine, key: '..' }, '/entities/orders?key=..'],
  [{ machine, status: 'halted', older: '60000' }, '/entities/orders?status=halted&older=60000'],
  [{ machine: 'entity:orders/fulfil' }, '/machines/entity:orders%2Ffulfil'],
  [{ machine: 'actor:cart', key: '16', node: 'web' }, '/machines/actor:cart?key=16&node=web'],
  [{ view: 'dead-letters', machine }, '/dead-letters?machine=entity%3Aorders'],
])(
  'the console location %j has the URL %s, which parses back to the same location',
  (place, address) => {
    expect(addressOf(place)).toBe(address);
    const { pathname, searchParams } = new URL(address, 'http://shop.test');
    expect(placeAt(pathname, searchParams)).toEqual(place);
  },
);

test('a slash in a key may arrive unescaped, as some proxies send it', () => {
  expect(placeAt('/entities/orders/a/b/', new URLSearchParams())).toEqual({ machine, key: 'a/b' });
});

test('the `cause` filter for failed jobs is dropped when the state filter is removed', () => {
  const place = { ...failedIn('entity:mails'), cause: '504' };
  expect(withFilters(place, { prefix: 'a' }).cause).toBe('504');
  expect(withFilters(place, { state: undefined }).cause).toBeUndefined();
});
