/**
 * Tests the guard that keeps the network traffic of tests on loopback. It wraps mocks in all of
 * these tests, so even a broken guard would send nothing.
 */
import { EventEmitter, once } from 'node:events';
import type { LookupFunction } from 'node:net';
import { promisify } from 'node:util';
import { describe, expect, test, vi } from 'vitest';
import { keepToLoopback, passOnToChildren } from '../../harness/loopback-rules.cjs';

/** `passed` has the arguments of each call that the guard has let through to the mocks. */
function guardedMocks(servers = ['192.0.2.53']) {
  const passed: unknown[][] = [];
  const told: string[] = [];
  const pass = (...args: unknown[]): unknown => void passed.push(args);
  const lookups = () => {
    class Resolver {
      getServers = () => servers;
      resolve4(...args: unknown[]) {
        return pass(...args);
      }
    }
    return {
      lookup: pass,
      lookupService: pass,
      resolve4: pass,
      getServers: () => servers,
      Resolver,
    };
  };
  class Tcp {
    connect(...args: unknown[]) {
      pass(...args);
    }
  }
  class Udp extends EventEmitter {
    connect(...args: unknown[]) {
      pass(...args);
    }
    send(...args: unknown[]) {
      pass(...args);
    }
  }
  const dns = { ...lookups(), promises: lookups() };
  const os = {
    networkInterfaces: () => ({ lo: [{ address: '::1' }], eth0: [{ address: '192.0.2.7' }] }),
  };
  const modules = { net: { Socket: Tcp }, dgram: { Socket: Udp }, dns, os };
  keepToLoopback(modules, (what) => told.push(what));
  return { tcp: new Tcp(), udp: new Udp(), dns, os, passed, told };
}

/** The result that Node.js would get from the `lookup` of the dial that reached the mock. */
function lookedUp([call]: readonly unknown[][]): Promise<unknown> {
  const [{ host, lookup }] = call as [{ host: string; lookup: LookupFunction }];
  return new Promise((resolve) =>
    lookup(host, {}, (error, found) => resolve(error?.code ?? found)),
  );
}

describe('under the loopback guard, a TCP connect', () => {
  test.each([
    [[{ host: '127.0.0.1', port: 1 }]],
    [[{ host: '127.8.9.10', port: 1 }]],
    [[{ host: '::ffff:127.0.0.1', port: 1 }]],
    [[[{ host: '::1', port: 1 }, null]]],
    [[1, 'localhost']],
    [[1]],
    [['/tmp/socket']],
  ])('with the local target %j is let through unchanged', (args) => {
    const { tcp, passed, told } = guardedMocks();
    tcp.connect(...args);
    expect({ passed, told }).toEqual({ passed: [args], told: [] });
  });

  test.each([
    [[{ host: '192.0.2.7', port: 1 }], '192.0.2.7'],
    [[[{ host: '2001:db8::7', port: 1 }, null]], '2001:db8::7'],
    [[{ host: '::ffff:192.0.2.7', port: 1 }], '::ffff:192.0.2.7'],
    [[{ host: '192.0.2.7', port: 1, lookup: () => {} }], '192.0.2.7'],
    [[1, 'shop.example'], 'shop.example'],
    [['1', '127.0.0.1.example'], '127.0.0.1.example'],
  ])(
    'with the outside target %j is reported, and fails without resolving to an address',
    async (args, host) => {
      const { tcp, passed, told } = guardedMocks();
      tcp.connect(...args);
      expect(told).toEqual([`a dial of ${host} port 1`]);
      expect(passed).toMatchObject([[{ host: 'localhost' }]]);
      expect(await lookedUp(passed)).toBe('ENETUNREACH');
    },
  );

  test.each([
    ['127.0.0.2', '127.0.0.2', []],
    ['192.0.2.7', 'ENETUNREACH', ['a dial of 192.0.2.7 port 1']],
  ])(
    'whose custom `lookup` returns %s is allowed only if that is a loopback address',
    async (answer, result, refusals) => {
      const { tcp, passed, told } = guardedMocks();
      const lookup: LookupFunction = (_host, _options, done) => done(null, answer, 4);
      tcp.connect({ host: 'shop.example', port: 1, lookup });
      expect(await lookedUp(passed)).toBe(result);
      expect(told).toEqual(refusals);
    },
  );
});

describe('under the loopback guard, a DNS lookup', () => {
  test.each(['localhost', '192.0.2.7'])(
    'of %s is let through, since it queries no server',
    (host) => {
      const { dns, passed, told } = guardedMocks();
      dns.lookup(host);
      expect({ passed, told }).toEqual({ passed: [[host]], told: [] });
    },
  );

  test('of a name other than localhost is reported and fails, in the callback, promise and `Resolver` APIs', async () => {
    const { dns, passed, told } = guardedMocks();
    const resolver = new dns.Resolver();
    const results = await Promise.allSettled([
      promisify(dns.lookup as LookupFunction)('a.example', {}),
      new Promise((_, fail) => dns.resolve4('b.example', fail)),
      new Promise((_, fail) => resolver.resolve4('c.example', fail)),
      dns.promises.lookup('d.example'),
      new dns.promises.Resolver().resolve4('e.example'),
      dns.promises.lookupService('192.0.2.7', 1),
    ]);
    expect(results).toMatchObject(Array(6).fill({ reason: { code: 'ENOTFOUND' } }));
    expect(told).toEqual([
      ...[...'abcde'].map((name) => `a lookup of ${name}.example`),
      'a lookup of 192.0.2.7',
    ]);
    expect(passed).toEqual([]);
  });

  test.each([
    [['127.0.0.1:5300'], 1],
    [['127.0.0.53'], 0],
    [['127.0.0.1:5300', '192.0.2.53:5300'], 0],
  ])(
    'with the name servers %j is let through only if all are test servers, on loopback with their own port',
    (servers, count) => {
      const { dns, passed } = guardedMocks(servers);
      new dns.Resolver().resolve4('a.example', vi.fn());
      expect(passed).toHaveLength(count);
    },
  );
});

test('the loopback guard lets a UDP datagram through only to a loopback address', async () => {
  const { udp, passed, told } = guardedMocks();
  udp.send('a text', 1, '127.0.0.1');
  udp.send('a text', 0, 6, 1, '192.0.2.7');
  expect(await once(udp, 'error')).toMatchObject([{ code: 'ENETUNREACH' }]);
  expect(passed).toEqual([['a text', 1, '127.0.0.1']]);
  expect(told).toEqual(['a datagram to 192.0.2.7']);
});

test('under the loopback guard, the host appears to have no route and no address except loopback', async () => {
  const { udp, os, passed, told } = guardedMocks();
  udp.connect(9, '192.0.2.7');
  expect(await once(udp, 'error')).toMatchObject([{ code: 'ENETUNREACH' }]);
  expect(os.networkInterfaces()).toEqual({ lo: [{ address: '::1' }] });
  expect({ passed, told }).toEqual({ passed: [], told: [] });
});

test('after the guard has wrapped `execFile`, `promisify` still uses its custom promise form, which passes the guard on to the child', async () => {
  const echo = () =>
    Object.assign(() => {}, { [promisify.custom]: async (...args: unknown[]) => args });
  const names = ['spawn', 'spawnSync', 'exec', 'execSync', 'fork'];
  const mock = {
    ...Object.fromEntries(names.map((name) => [name, echo()])),
    execFile: echo(),
    execFileSync: echo(),
  };
  passOnToChildren(mock, (env) => ({ ...env, GUARD: 'on' }));
  const execFile: (...args: unknown[]) => unknown = promisify(mock.execFile);
  expect(await execFile('node', { env: {} })).toEqual(['node', { env: { GUARD: 'on' } }]);
});
