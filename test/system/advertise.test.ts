import { isIP } from 'node:net';
import { describe, expect, it } from 'vitest';
import { isLoopback } from '../../src/membership/host.ts';
import {
  type AdvertiseInput,
  advertisedHost,
  defaultBindHost,
  type Interface,
  lastResortFor,
  systemSources,
} from '../../src/system/advertise.ts';
import { seededRandom } from '../../src/testing/clock/random.ts';

const NAMES: Record<string, string[]> = {
  'here.local': ['127.0.0.1', '::1'],
  'seed.local': ['2001:db8::5', '10.0.0.5'],
};

const INTERFACES: Interface[] = [
  { name: 'lo', address: '127.0.0.1', family: 'IPv4', internal: true },
  { name: 'docker0', address: '172.17.0.1', family: 'IPv4', internal: false },
  { name: 'eth0', address: '2001:db8::1', family: 'IPv6', internal: false },
  { name: 'eth0', address: '192.168.1.7', family: 'IPv4', internal: false },
];

/** The advertised host on a machine with these routes, and the route lookups in the kernel. */
function advertised(
  input: Partial<AdvertiseInput>,
  routes: Record<string, string> = {},
  interfaces = INTERFACES,
) {
  const asked: string[] = [];
  const answers: string[] = [];
  advertisedHost(
    { bindHost: '0.0.0.0', advertiseHost: undefined, seeds: [], ...input },
    {
      resolver: {
        resolve: (host, done) => {
          const addresses = NAMES[host] ?? (isIP(host) ? [host] : undefined);
          done(addresses ? { ok: true, addresses } : { ok: false, error: new Error('unknown') });
          return () => {};
        },
      },
      routeSource: (to, done) => {
        asked.push(to);
        done(routes[to] ?? null);
      },
      interfaces: () => interfaces,
    },
    (host) => answers.push(host),
  );
  expect(answers.length).toBe(1);
  return { host: answers[0], asked };
}

const seeds = (...hosts: string[]) => hosts.map((host) => ({ host, port: 4369 }));

describe('the advertised host', () => {
  it('is the configured one, without a route lookup', () => {
    expect(advertised({ advertiseHost: 'me.example' })).toEqual({ host: 'me.example', asked: [] });
    expect(advertised({ bindHost: '10.1.1.1' })).toEqual({ host: '10.1.1.1', asked: [] });
    expect(advertised({ bindHost: 'localhost' }).host).toBe('localhost');
  });

  it('is the source address towards the first seed that is not loopback', () => {
    const routes = { '10.0.0.5': '10.0.0.2', '192.0.2.1': '192.168.1.7' };
    const { host, asked } = advertised(
      { seeds: seeds('localhost', '127.0.0.2', 'here.local', 'unknown', 'seed.local') },
      routes,
    );
    expect({ host, asked }).toEqual({ host: '10.0.0.2', asked: ['10.0.0.5'] });
  });

  it('prefers IPv6 when bound to the IPv6 wildcard address', () => {
    const routes = { '2001:db8::5': '2001:db8::2', '10.0.0.5': '10.0.0.2' };
    const input = { bindHost: '::', seeds: seeds('seed.local') };
    expect(advertised(input, routes).host).toBe('2001:db8::2');
  });

  it('is the source address towards the default route without a usable seed', () => {
    const routes = { '192.0.2.1': '192.168.1.7', '2001:db8::1': '2001:db8::2' };
    expect(advertised({ seeds: seeds('127.0.0.1') }, routes).host).toBe('192.168.1.7');
    expect(advertised({ bindHost: '::' }, routes).host).toBe('192.168.1.7');
    const onlyIpv6 = { '2001:db8::1': '2001:db8::2' };
    expect(advertised({ bindHost: '::' }, onlyIpv6).host).toBe('2001:db8::2');
    expect(advertised({ bindHost: '0.0.0.0' }, onlyIpv6).asked).toEqual(['192.0.2.1']);
  });

  it.each(['0.0.0.0', '127.0.0.1', '169.254.3.4', '::', 'fe80::1'])(
    'is never the unusable source address %s',
    (source) => {
      expect(advertised({ bindHost: '::' }, { '192.0.2.1': source }).host).toBe('192.168.1.7');
    },
  );

  it('is the address of a physical interface if there is no route, and loopback if there is no such interface', () => {
    expect(advertised({}).host).toBe('192.168.1.7');
    expect(advertised({ advertiseHost: '0.0.0.0' }).host).toBe('192.168.1.7');
    expect(advertised({}, {}, INTERFACES.slice(0, 3)).host).toBe('127.0.0.1');
  });

  it('is a random loopback address on a host whose network is not up yet, so that node ids still differ', () => {
    const outside = seeds('127.0.0.1', 'seed.local');
    const lastResort = [1, 2].map((seed) => lastResortFor(outside, seededRandom(seed)));
    expect(new Set(lastResort).size).toBe(2);
    for (const host of lastResort) {
      expect(host).toMatch(/^127\.\d+\.\d+\.\d+$/);
      expect(isLoopback(host)).toBe(true);
      const { host: found } = advertised({ seeds: outside, lastResort: host }, {}, []);
      expect(found).toBe(host);
    }
    expect(lastResortFor(seeds('localhost'), seededRandom(1))).toBe('127.0.0.1');
    expect(lastResortFor([], seededRandom(1))).toBe('127.0.0.1');
  });

  it('is a specific IPv4 address on the real host that runs this test', async () => {
    const host = await new Promise<string>((resolve) => {
      advertisedHost(
        { bindHost: '0.0.0.0', advertiseHost: undefined, seeds: seeds('127.0.0.1') },
        systemSources,
        resolve,
      );
    });
    expect(host).toMatch(/^\d+\.\d+\.\d+\.\d+$/);
    expect(host).not.toBe('0.0.0.0');
  });

  it('comes from asking the kernel which source address it would use for a destination', async () => {
    const source = (to: string) =>
      new Promise((resolve) => {
        systemSources.routeSource(to, resolve);
      });
    expect(await source('127.0.0.1')).toBe('127.0.0.1');
    // On Linux, a socket may connect to the loopback broadcast address only with broadcast enabled.
    if (process.platform === 'linux') expect(await source('127.255.255.255')).toBeNull();
  });
});

describe('the default address to listen on', () => {
  const own = (address: string, family: Interface['family'], internal: boolean): Interface => ({
    ...{ name: 'x', address, family, internal },
  });
  const [lo4, lo6] = [own('127.0.0.1', 'IPv4', true), own('::1', 'IPv6', true)];
  it.each([
    ['IPv4 and IPv6', INTERFACES, '0.0.0.0'],
    ['IPv6 only', [lo4, lo6, own('2001:db8::1', 'IPv6', false)], '::'],
    ['no network yet', [lo4, lo6], '::'],
    ['no IPv6 at all', [lo4], '0.0.0.0'],
  ])('is the matching wildcard on a host with %s', (_, interfaces, expected) => {
    expect(defaultBindHost(interfaces)).toBe(expected);
  });

  it.each([
    ['fdaa:0:1::2', true, '::'],
    ['fdaa:0:1::2', false, '0.0.0.0'],
    ['2001:db8::1', true, '0.0.0.0'],
  ])(
    'is the IPv6 wildcard on a dual-stack host only for a private IPv6 address and a store (address %s, store: %s)',
    (address, hasStore, expected) => {
      const interfaces = [own('10.0.0.1', 'IPv4', false), own(address, 'IPv6', false)];
      expect(defaultBindHost(interfaces, hasStore)).toBe(expected);
    },
  );

  it('lets a node without routes advertise the IPv6 address of an interface only if it is the IPv6 wildcard', () => {
    const interfaces = [lo4, lo6, own('2001:db8::1', 'IPv6', false)];
    expect(advertised({ bindHost: '::' }, {}, interfaces).host).toBe('2001:db8::1');
    expect(advertised({}, {}, interfaces).host).toBe('127.0.0.1');
  });
});
