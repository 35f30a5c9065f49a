import { expect, it, test } from 'vitest';
import { InvalidNodeIdError } from '../../src/errors.ts';
import {
  formatAddress,
  isLoopback,
  isWildcard,
  parseSeed,
  readAddress,
  withPort,
} from '../../src/membership/address.ts';

test.each([
  ['localhost:4369', 'localhost', 4369],
  ['10.0.0.5:1', '10.0.0.5', 1],
  ['[2001:db8::1]:65535', '2001:db8::1', 65535],
])('an address is parsed and formatted again: %s', (text, host, port) => {
  expect(readAddress(text)).toEqual({ host, port });
  expect(formatAddress({ host, port })).toBe(text);
});

test.each(['', 'localhost', '::1', '::1:4369', 'h:0', ':1', 'a@h:1', 'http://h:1'])(
  '`readAddress` returns an error message for %j, which is not host:port',
  (text) => {
    expect(readAddress(text)).toBeTypeOf('string');
  },
);

test.each([
  ['127.0.0.1', true],
  ['127.255.0.9', true],
  ['::1', true],
  ['[::1]', true],
  ['0:0:0:0:0:0:0:1', true],
  ['::ffff:127.0.0.1', true],
  ['localhost', true],
  ['LOCALHOST', true],
  ['db.localhost', true],
  ['128.0.0.1', false],
  ['notlocalhost', false],
  ['::2', false],
  ['0.0.0.0', false],
])('`isLoopback` for the host %s returns %s', (host, expected) => {
  expect(isLoopback(host)).toBe(expected);
});

test.each([
  ['0.0.0.0', true],
  ['::', true],
  ['[::]', true],
  ['0:0:0:0:0:0:0:0', true],
  ['::0', true],
  ['::ffff:0.0.0.0', true],
  ['0.0.0.1', false],
  ['::1', false],
  ['localhost', false],
])('`isWildcard` for the host %s returns %s', (host, expected) => {
  expect(isWildcard(host)).toBe(expected);
});

it('`parseSeed` reads a seed with or without a node name', () => {
  expect(parseSeed('seed1@LOCALHOST:4369')).toEqual({
    name: 'seed1',
    host: 'localhost',
    port: 4369,
    text: 'seed1@localhost:4369',
  });
  expect(parseSeed('mesh-headless.default.svc.cluster.local:4369')).toEqual({
    name: null,
    host: 'mesh-headless.default.svc.cluster.local',
    port: 4369,
    text: 'mesh-headless.default.svc.cluster.local:4369',
  });
  expect(parseSeed('[::1]:7')).toEqual({ name: null, host: '::1', port: 7, text: '[::1]:7' });
});

test.each([
  ['order_service:4369', 'order_service'],
  ['a@_db._tcp.local:4369', '_db._tcp.local'],
  ['orders-0.orders.svc.cluster.local.:4369', 'orders-0.orders.svc.cluster.local.'],
])(
  'the DNS name in %s is accepted in a seed, although it is not valid in the address of a node',
  (text, host) => {
    expect(parseSeed(text)).toMatchObject({ host, port: 4369, text });
    expect(readAddress(text)).toBeTypeOf('string');
  },
);

test.each([
  ['peer@host', 'peer@host:4369'],
  ['peer@[::1]', 'peer@[::1]:4369'],
  ['peer@host:1', 'peer@host:1'],
  ['peer@::1', 'peer@::1'],
  ['peer@', 'peer@'],
  ['host', 'host'],
])(
  '`withPort` adds the default port only to a valid name@host: %s becomes %s',
  (target, expected) => {
    expect(withPort(target)).toBe(expected);
  },
);

test.each([
  ['invalid', 'has no port: expected host:port'],
  ['a..b:1', 'host must be an IP address, or labels of 1 to 63 letters, digits and inner hyphens'],
  ['a.b..:1', 'host must be an IP address, or labels of 1 to 63 letters, digits and inner hyphens'],
  ['', 'has no port: expected host:port'],
  ['@h:1', 'name is empty'],
  ['1a@h:1', 'name must start with a letter'],
  ['["h:1"', 'has quotation marks: expected host:port alone'],
  ['h:1|h:2', 'has more than one port: separate seeds by commas'],
  ['::1:4369', 'an IPv6 host must be in brackets, like [::1]:4369'],
  ['a@h:x', 'port must be an integer from 1 to 65535, in decimal digits without leading zero'],
])('`parseSeed` refuses %j, and gives the reason', (text, reason) => {
  expect(() => parseSeed(text)).toThrow(expect.objectContaining({ value: text, reason }));
  expect(() => parseSeed(text)).toThrow(InvalidNodeIdError);
});
