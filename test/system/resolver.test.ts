import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Resolved } from '../../src/ports.ts';
import { systemResolver } from '../../src/system/resolver.ts';

const resolve = (host: string) =>
  new Promise<Resolved>((done) => {
    systemResolver.resolve(host, done);
  });

describe('the system resolver', () => {
  it.each(['10.0.0.1', '::1'])('resolves %s to itself, asynchronously', async (host) => {
    const seen: Resolved[] = [];
    systemResolver.resolve(host, (result) => seen.push(result));
    expect(seen).toEqual([]);
    expect(await resolve(host)).toEqual({ ok: true, addresses: [host] });
    expect(seen.length).toBe(1);
  });

  it('resolves localhost', async () => {
    const result = await resolve('localhost');
    expect(result.ok && result.addresses.some((a) => a === '127.0.0.1' || a === '::1')).toBe(true);
  });

  it('reports a name that has no address', async () => {
    // A real lookup would ask the name server of the machine.
    const error = Object.assign(new Error('getaddrinfo ENOTFOUND'), { code: 'ENOTFOUND' });
    const lookup = vi.spyOn(dns, 'lookup').mockImplementation((...args: unknown[]) => {
      const done = args.at(-1);
      if (typeof done === 'function') setImmediate(() => done(error));
    });
    syncBuiltinESMExports();
    onTestFinished(() => {
      lookup.mockRestore();
      syncBuiltinESMExports();
    });
    expect(await resolve('nobody.invalid')).toEqual({ ok: false, error });
  });

  it('does not call back once cancelled', async () => {
    const seen: Resolved[] = [];
    systemResolver.resolve('10.0.0.1', (result) => seen.push(result))();
    systemResolver.resolve('localhost', (result) => seen.push(result))();
    await resolve('localhost');
    expect(seen).toEqual([]);
  });
});
