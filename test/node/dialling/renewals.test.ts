import { expect, test, vi } from 'vitest';
import { STORE_LINKS } from '../../../src/limits.ts';
import { formatAddress, storeAddressOf } from '../../../src/membership/address.ts';
import { Renewals } from '../../../src/node/dialling/renewals.ts';

const MINUTE_MS = 60_000;
const STORE_ADDRESS = formatAddress(storeAddressOf('00'.repeat(16)));

/** The minutes of four hours in which a node tries to renew a link, if no attempt succeeds. */
function attempts(changes: object, warn = () => {}): number[] {
  const session = { reliesOnTls: true, initiates: true, openedAt: 0, movedBytes: 0, ...changes };
  const config = { links: 'tcp', limits: { rekeyIntervalMs: 60 * MINUTE_MS } };
  const members = { initiates: () => session.initiates };
  const renewals = new Renewals({
    config,
    members,
    warn,
    sessions: { ofNodes: [session] },
  } as never);
  const minutes: number[] = [];
  let minute = 0;
  vi.spyOn(renewals, 'begin').mockImplementation(() => void minutes.push(minute));
  for (; minute <= 240; minute += 1) renewals.sweep(minute * MINUTE_MS);
  return minutes;
}

test('a TLS link is renewed after rekeyIntervalMs, with a backoff up to that interval', () => {
  expect(attempts({})).toEqual([60, 61, 62, 63, 64, 65, 66, 68, 71, 76, 85, 103, 138, 198]);
});

test('a TLS link that cannot be renewed causes one warning', () => {
  const warn = vi.fn();
  attempts({ peerId: 'b@10.0.0.2:4369' }, warn);
  const message = expect.stringContaining('the TLS link to b@10.0.0.2:4369 keeps its old keys');
  expect(warn.mock.calls).toEqual([[[{ code: 'CHARTMESH_TLS_OLD_KEYS', message }]]]);
});

test('a TLS link is renewed at once when it has carried 64 GiB', () => {
  expect(attempts({ movedBytes: 2 ** 36 - 1 })[0]).toBe(60);
  expect(attempts({ movedBytes: 2 ** 36 })[0]).toBe(0);
});

test('large messages delay the renewal of a TLS link by one minute at most', () => {
  expect(attempts({ isTransferring: true })[0]).toBe(61);
});

test('the node with the larger id renews a TLS link only if its peer has not done so for a minute', () => {
  expect(attempts({ initiates: false })[0]).toBe(61);
});

test('a link that changes its own keys is not renewed', () => {
  expect(attempts({ reliesOnTls: false })).toEqual([]);
});

test.for([
  ['no link needs a renewal', {}, Number.POSITIVE_INFINITY],
  ['a TLS link has young keys', { reliesOnTls: true }, 3_600_100],
  ['a TLS link has carried 32 GiB', { reliesOnTls: true, movedBytes: 2 ** 35 }, 100],
  ['a link leads through the store', { address: STORE_ADDRESS }, 100 + STORE_LINKS.minTcpRetryMs],
] as const)('a sweep returns the time of the next one if %s', ([, changes, expected]) => {
  const session = { address: '10.0.0.2:4369', openedAt: 100, movedBytes: 0, ...changes };
  const renewals = new Renewals({
    config: { links: 'auto', limits: { rekeyIntervalMs: 60 * MINUTE_MS } },
    members: { initiates: () => true },
    sessions: { ofNodes: [session] },
  } as never);
  expect(renewals.sweep(200)).toBe(expected);
});
