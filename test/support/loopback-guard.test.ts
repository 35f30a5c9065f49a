/** The guard wraps mocks in all of these tests, so even a broken guard would send nothing. */
import { spawnSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { LookupFunction } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { run } from '../../harness/child-process.mjs';
import { keepToLoopback, passOnToChildren } from '../../harness/loopback-rules.cjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const GUARD = join(ROOT, 'harness/loopback-guard.cjs');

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

describe('a dial', () => {
  test.each([
    [[{ host: '127.0.0.1', port: 1 }]],
    [[{ host: '127.8.9.10', port: 1 }]],
    [[{ host: '::ffff:127.0.0.1', port: 1 }]],
    [[[{ host: '::1', port: 1 }, null]]],
    [[1, 'localhost']],
    [[1]],
    [['/tmp/socket']],
  ])('%j passes unchanged', (args) => {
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
  ])('%j is reported, and fails without resolving to an address', async (args, host) => {
    const { tcp, passed, told } = guardedMocks();
    tcp.connect(...args);
    expect(told).toEqual([`a dial of ${host} port 1`]);
    expect(passed).toMatchObject([[{ host: 'localhost' }]]);
    expect(await lookedUp(passed)).toBe('ENETUNREACH');
  });

  test.each([
    ['127.0.0.2', '127.0.0.2', []],
    ['192.0.2.7', 'ENETUNREACH', ['a dial of 192.0.2.7 port 1']],
  ])(
    'with a custom `lookup` is judged by the lookup result %s',
    async (answer, result, refusals) => {
      const { tcp, passed, told } = guardedMocks();
      const lookup: LookupFunction = (_host, _options, done) => done(null, answer, 4);
      tcp.connect({ host: 'shop.example', port: 1, lookup });
      expect(await lookedUp(passed)).toBe(result);
      expect(told).toEqual(refusals);
    },
  );
});

describe('a lookup', () => {
  test.each(['localhost', '192.0.2.7'])('of %s passes, since it queries no server', (host) => {
    const { dns, passed, told } = guardedMocks();
    dns.lookup(host);
    expect({ passed, told }).toEqual({ passed: [[host]], told: [] });
  });

  test('of any other name is reported and fails, in each form', async () => {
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
  ])('passes only to name servers of a test: %j', (servers, count) => {
    const { dns, passed } = guardedMocks(servers);
    new dns.Resolver().resolve4('a.example', vi.fn());
    expect(passed).toHaveLength(count);
  });
});

test('a datagram passes only to loopback', async () => {
  const { udp, passed, told } = guardedMocks();
  udp.send('a text', 1, '127.0.0.1');
  udp.send('a text', 0, 6, 1, '192.0.2.7');
  expect(await once(udp, 'error')).toMatchObject([{ code: 'ENETUNREACH' }]);
  expect(passed).toEqual([['a text', 1, '127.0.0.1']]);
  expect(told).toEqual(['a datagram to 192.0.2.7']);
});

test('the machine appears to have no route and no address except loopback', async () => {
  const { udp, os, passed, told } = guardedMocks();
  udp.connect(9, '192.0.2.7');
  expect(await once(udp, 'error')).toMatchObject([{ code: 'ENETUNREACH' }]);
  expect(os.networkInterfaces()).toEqual({ lo: [{ address: '::1' }] });
  expect({ passed, told }).toEqual({ passed: [], told: [] });
});

describe('a refusal that a child process swallows', () => {
  /** The program loads the guard only if its parent has passed it on, and only above the mock. */
  const FILES = {
    'mock.cjs': "require('node:dns').lookup = () => console.log('the mock was asked');",
    'child.cjs': `
      if (!require.cache[require.resolve('./mock.cjs')]) throw new Error('there is no mock');
      require('node:dns').lookup('shop.example', () => process.kill(process.pid, 'SIGKILL'));`,
    'start.cjs': `
      const env = { NODE_OPTIONS: '--require ./mock.cjs' };
      require('node:child_process').spawnSync(process.execPath, ['child.cjs'], { env });`,
    'campaign.cjs': `require(${JSON.stringify(GUARD)}); require('./start.cjs');`,
    'a.test.mjs': `
      import { createRequire } from 'node:module';
      import { test } from 'vitest';
      test('offends', () => void createRequire(import.meta.url)('./start.cjs'));
      test('behaves', () => {});`,
    'vitest.config.mjs': `export default { test: {
      setupFiles: ${JSON.stringify(join(ROOT, 'test/support/loopback-setup.ts'))},
    } };`,
  };

  /** `env -i` starts the program outside of the guard of this test, as a user would. */
  function runAlone(...args: readonly string[]) {
    mkdirSync(join(ROOT, '.tmp'), { recursive: true });
    const cwd = mkdtempSync(join(ROOT, '.tmp/guard-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
    return spawnSync('env', ['-i', process.execPath, ...args], { cwd, encoding: 'utf8' });
  }

  test('fails the campaign', { tags: 'slow' }, () => {
    const { status, stderr } = runAlone('campaign.cjs');
    expect(stderr).toMatch(/has refused:\n {2}a lookup of shop\.example, by .*child\.cjs/);
    expect(status).toBe(1);
  });

  test('fails the test, and no other', { tags: 'slow' }, () => {
    const vitest = join(ROOT, 'node_modules/vitest/vitest.mjs');
    const { status, stdout } = runAlone(vitest, 'run', '--reporter', 'json');
    expect(JSON.parse(stdout).testResults[0].assertionResults).toMatchObject([
      { status: 'failed', failureMessages: [expect.stringContaining('a lookup of shop.example')] },
      { status: 'passed' },
    ]);
    expect(status).toBe(1);
  });
});

test('the children of every test have the guard, whatever their environment', {
  tags: 'slow',
}, async () => {
  const args = ['-p', `${JSON.stringify(GUARD)} in require.cache`];
  for (const options of [{}, { env: {} }, { env: { NODE_OPTIONS: '--no-warnings' } }]) {
    expect(String(spawnSync(process.execPath, args, options).stdout)).toBe('true\n');
    expect((await run(process.execPath, args, options)).stdout).toBe('true\n');
  }
});

test('`promisify` still finds the custom form of `execFile`, which passes the guard on', async () => {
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
