import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  HandlerClosedError,
  HandlerError,
  KeyRequiredError,
  MissingKeyHeaderError,
} from '../../../src/errors/handlers.ts';
import { InvalidShardingOptionError } from '../../../src/errors/sharding.ts';
import { Client } from '../../../src/sharding/client/client.ts';
import { Envelope } from '../../../src/sharding/envelope/envelope.ts';
import { keyHandler } from '../../../src/sharding/keys/key-handler.ts';
import type {
  CreateForKey,
  KeyFailure,
  KeyHandlerOptions,
} from '../../../src/sharding/keys/key-options.ts';
import { createMemoryTransport, createTestCluster } from '../../../src/testing/sharding.ts';
import { failureOf, thrownBy } from '../failure-of.ts';
import { PatientClock } from '../patient-clock.ts';
import { ask, contextOf, Gate, settled, turns } from './key-handler.fixtures.ts';

/** Records the creation and the end of handlers. `a1` is the first handler of the key `a`. */
function recording(options: KeyHandlerOptions = {}) {
  const log: string[] = [];
  const counts = new Map<string, number>();
  const create: CreateForKey = (key) => {
    const name = `${key}${(counts.get(key) ?? 0) + 1}`;
    counts.set(key, (counts.get(key) ?? 0) + 1);
    log.push(`+${name}`);
    return { handle: () => name, close: () => void log.push(`-${name}`) };
  };
  return { log, handler: keyHandler(create, options) };
}

describe('a key handler', () => {
  test('creates one handler for each key, and keeps it', async () => {
    const { handler, log } = recording();
    const answers = [await ask(handler, 'a'), await ask(handler, 'b'), await ask(handler, 'a')];
    expect([answers, log, handler.size]).toEqual([['a1', 'b1', 'a1'], ['+a1', '+b1'], 2]);
  });

  test('receives requests for keys from a client, and refuses a request without a key', async () => {
    const transport = createMemoryTransport(onTestFinished);
    const handler = keyHandler((key) => () => `tenant: ${key}`);
    await createTestCluster(transport, 3, 64, 'seed', handler);
    const client = new Client({ transport, numShards: 64, seed: 'seed' });
    for (const key of ['tenant-1', 'tenant-2', 'ключ']) {
      expect(Buffer.from(await client.requestKey(key, 'Ask')).toString()).toBe(`tenant: ${key}`);
    }
    expect(await failureOf(client.requestShard(3, 'Ask'))).toBeInstanceOf(MissingKeyHeaderError);
  });

  test('throws different errors for a missing key and an empty key', () => {
    const { handler } = recording();
    const none = () => handler(new Envelope({ shard: 1, type: 'ask' }), contextOf());
    const empty = () =>
      handler(new Envelope({ shard: 1, type: 'ask', headers: { 'x-clstr-key': '' } }), contextOf());
    expect(thrownBy(none)).toBeInstanceOf(MissingKeyHeaderError);
    expect(thrownBy(empty)).toBeInstanceOf(KeyRequiredError);
  });

  test('accepts a custom function that extracts the key', async () => {
    const { handler } = recording({ extract: ({ type }) => type.slice(0, 1) });
    expect(await ask(handler, 'ignored', 'b-thing')).toBe('b1');
    const failing = recording({
      extract: () => {
        throw new RangeError('no key here');
      },
    });
    expect(await failureOf(ask(failing.handler, 'a'))).toMatchObject({ message: 'no key here' });
  });

  test('evicts the least recently used handler, and recreates it on its next use', async () => {
    const { handler, log } = recording({ cacheSize: 3 });
    for (const key of ['a', 'b', 'c', 'a', 'd']) await ask(handler, key);
    await settled(handler);
    expect(log).toEqual(['+a1', '+b1', '+c1', '+d1', '-b1']);
    expect([await ask(handler, 'a'), await ask(handler, 'b')]).toEqual(['a1', 'b2']);
    expect(handler.size).toBe(3);
  });

  test('evicts no handler if `cacheSize` is Infinity', async () => {
    const { handler, log } = recording({ cacheSize: Number.POSITIVE_INFINITY });
    for (let use = 0; use < 200; use += 1) await ask(handler, String.fromCharCode(97 + (use % 26)));
    expect([handler.size, log.length]).toEqual([26, 26]);
  });

  test('keeps 1,024 handlers by default', async () => {
    const { handler } = recording();
    for (let key = 0; key < 1_100; key += 1) await ask(handler, `${key}`);
    expect(handler.size).toBe(1_024);
  });

  test('answers other keys while the handler of one key is still being created', async () => {
    const gate = new Gate();
    const handler = keyHandler(async (key) => {
      if (key === 'slow') await gate.opened;
      return () => key;
    });
    const slow = ask(handler, 'slow');
    expect(await ask(handler, 'quick')).toBe('quick');
    gate.open();
    expect(await slow).toBe('slow');
  });

  test('skips requests that time out while their handler is created, and frees their slots', async () => {
    const clock = new PatientClock();
    const limits = { clock, maxConcurrentHandlers: 2 };
    const transport = createMemoryTransport(onTestFinished, limits);
    const gate = new Gate();
    const handled: string[] = [];
    const handler = keyHandler(async (key) => {
      if (key === 'slow') await gate.opened;
      return ({ type }) => {
        handled.push(type);
        return key;
      };
    });
    await transport.subscribeShard(0, handler);
    const client = new Client({ transport, numShards: 1, clock });
    const given = ['one', 'two'].map((type) =>
      failureOf(client.requestKey('slow', type, '', { timeoutMs: 100 })),
    );
    await clock.pass(100);
    expect(await Promise.all(given)).toMatchObject([
      { code: 'REQUEST_TIMEOUT' },
      { code: 'REQUEST_TIMEOUT' },
    ]);
    expect(transport.load().working).toBe(0);
    expect(Buffer.from(await client.requestKey('quick', 'three')).toString()).toBe('quick');
    gate.open();
    await clock.quiet();
    expect(handled).toEqual(['three']);
    expect(Buffer.from(await client.requestKey('slow', 'four')).toString()).toBe('slow');
    expect(handled).toEqual(['three', 'four']);
  });

  test('rejects waiting requests when creation fails, and retries for the next request', async () => {
    let creations = 0;
    const handler = keyHandler(async () => {
      creations += 1;
      if (creations === 1) throw new RangeError('not yet');
      return () => 'ready';
    });
    const failures = await Promise.all([
      failureOf(ask(handler, 'a')),
      failureOf(ask(handler, 'a')),
    ]);
    const notYet = { delivered: 'no', retryable: true, cause: { message: 'not yet' } };
    expect(failures).toMatchObject([notYet, notYet]);
    expect(failures[0]).toBeInstanceOf(HandlerError);
    expect([creations, handler.size]).toEqual([1, 0]);
    expect([await ask(handler, 'a'), creations]).toEqual(['ready', 2]);
  });

  test('fails when `create` does not return a handler', async () => {
    const create: CreateForKey = () => JSON.parse('5');
    expect(await failureOf(ask(keyHandler(create), 'a'))).toMatchObject({
      cause: { message: 'create must return a handler, got 5' },
    });
  });
});

describe('the handler that `keyHandler` has created for a key', () => {
  test('delays its successor until the promise passed to `lease.leave()` resolves, even if it was already being evicted', async () => {
    const log: string[] = [];
    const [failed, rest] = [new Gate(), new Gate()];
    const create: CreateForKey = (key, lease) => {
      log.push(`+${key}`);
      if (key !== 'a' || log.length > 1) return () => key;
      return async () => {
        await failed.opened;
        lease.leave(rest.opened.then(() => log.push('-a')));
        throw new Error('it broke');
      };
    };
    const handler = keyHandler(create, { cacheSize: 1 });
    const broken = failureOf(ask(handler, 'a'));
    await expect.poll(() => log.length === 1).toBe(true);
    await ask(handler, 'b');
    failed.open();
    await broken;
    const successor = ask(handler, 'a');
    for (let turn = 0; turn < 10; turn += 1) await new Promise(setImmediate);
    expect(log).toEqual(['+a', '+b']);
    rest.open();
    expect(await successor).toBe('a');
    expect(log).toEqual(['+a', '+b', '-a', '+a']);
    await handler.close();
  });

  test('is closed after its running work ends, and before the next handler of that key is created', async () => {
    const log: string[] = [];
    const work = new Gate();
    const closing = new Gate();
    let created = 0;
    const create: CreateForKey = (key) => {
      if (key !== 'a') return () => key;
      created += 1;
      const name = `a${created}`;
      log.push(`+${name}`);
      return {
        handle: async () => {
          if (name === 'a1') await work.opened;
          log.push(`${name} done`);
          return name;
        },
        close: async () => {
          log.push(`${name} closing`);
          await closing.opened;
          log.push(`-${name}`);
        },
      };
    };
    const handler = keyHandler(create, { cacheSize: 1 });
    const first = ask(handler, 'a');
    await turns();
    await ask(handler, 'b');
    await turns();
    expect(log).toEqual(['+a1']);
    work.open();
    expect(await first).toBe('a1');
    const second = ask(handler, 'a');
    await turns();
    expect(log).toEqual(['+a1', 'a1 done', 'a1 closing']);
    closing.open();
    expect(await second).toBe('a2');
    expect(log).toEqual(['+a1', 'a1 done', 'a1 closing', '-a1', '+a2', 'a2 done']);
  });

  test('is not closed while it is in use, even if the cache is full', async () => {
    const work = new Gate();
    const log: string[] = [];
    const handler = keyHandler(
      (key) => ({
        handle: async ({ type }) => {
          if (type === 'work') await work.opened;
          return `${key} did ${type}`;
        },
        close: () => void log.push(`-${key}`),
      }),
      { cacheSize: 1 },
    );
    const working = ask(handler, 'a', 'work');
    await turns();
    expect(await ask(handler, 'b')).toBe('b did ask');
    expect([handler.size, handler.ending]).toEqual([1, 1]);
    expect(await ask(handler, 'a')).toBe('a did ask');
    expect(log).toEqual(['-b']);
    expect(await ask(handler, 'b')).toBe('b did ask');
    work.open();
    expect(await working).toBe('a did work');
    await settled(handler);
    expect(log).toEqual(['-b', '-a']);
  });

  test('completes a chain of nested requests that returns to its key, even if the cache is full', async () => {
    const transport = createMemoryTransport(onTestFinished);
    const handler = keyHandler(
      (key) =>
        async ({ data }, context) => {
          const [next = '', ...others] = Buffer.from(data).toString();
          if (next === '') return key;
          const answer = client.requestKey(next, 'Ask', others.join(''), { within: context });
          return `${key}${Buffer.from(await answer).toString()}`;
        },
      { cacheSize: 1 },
    );
    await transport.subscribeShard(0, handler);
    const client = new Client({ transport, numShards: 1 });
    expect(Buffer.from(await client.requestKey('a', 'Ask', 'bacab')).toString()).toBe('abacab');
  });

  test('is closed 30 s after `close()` if it is still busy', async () => {
    const clock = new PatientClock();
    const log: string[] = [];
    const handler = keyHandler(
      () => ({ handle: () => new Promise<string>(() => {}), close: () => void log.push('closed') }),
      { clock },
    );
    void ask(handler, 'a');
    const closed = handler.close();
    await clock.pass(29_999);
    expect(log).toEqual([]);
    await clock.pass(1);
    await closed;
    expect([log, clock.pending]).toEqual([['closed'], 0]);
  });

  test('is replaced for the next message after it calls `lease.leave()`, and its own `close` is not called', async () => {
    const log: string[] = [];
    let created = 0;
    const handler = keyHandler((_key, lease) => {
      created += 1;
      const name = `a${created}`;
      return {
        handle: ({ type }) => {
          if (type === 'leave') lease.leave();
          return name;
        },
        close: () => void log.push(`-${name}`),
      };
    });
    expect(await ask(handler, 'a', 'leave')).toBe('a1');
    expect([await ask(handler, 'a'), handler.size]).toEqual(['a2', 1]);
    await handler.close();
    expect(log).toEqual(['-a2']);
  });

  test('leaves no message unanswered if it calls `lease.leave()` while it is being created', async () => {
    let created = 0;
    const handler = keyHandler(async (_key, lease) => {
      created += 1;
      lease.leave();
      return () => 'x';
    });
    expect(await Promise.all([ask(handler, 'a'), ask(handler, 'a')])).toEqual(['x', 'x']);
    expect(created).toBe(2);
  });

  test('has a rejection of its `close` reported to `onError`, and the key can be used again', async () => {
    const failures: KeyFailure[] = [];
    const handler = keyHandler(
      (key) => ({ handle: () => key, close: () => Promise.reject(new Error(`${key} stuck`)) }),
      { cacheSize: 1, onError: (failure) => failures.push(failure) },
    );
    await ask(handler, 'a');
    await ask(handler, 'b');
    expect(await ask(handler, 'a')).toBe('a');
    expect(failures).toMatchObject([
      { key: 'a', error: { message: 'a stuck' } },
      { key: 'b', error: { message: 'b stuck' } },
    ]);
  });

  test('causes a process warning if its `close` rejects and there is no `onError`', async () => {
    const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warned.mockRestore());
    const close = () => Promise.reject(new Error('stuck'));
    const handler = keyHandler(() => ({ handle: () => 'x', close }));
    await ask(handler, 'a');
    await handler.close();
    expect(warned.mock.calls).toEqual([
      ['the handler of "a" failed: Error: stuck', { code: 'CHARTMESH_KEY_HANDLER_FAILED' }],
    ]);
  });

  test('is closed after it has been idle for `idleMs`', async () => {
    const clock = new PatientClock();
    const { handler, log } = recording({ idleMs: 1_000, clock });
    await ask(handler, 'a');
    await clock.pass(900);
    await ask(handler, 'b');
    await clock.pass(350);
    expect(log).toEqual(['+a1', '+b1', '-a1']);
    await clock.pass(1_000);
    expect([log.at(-1), handler.size, clock.pending]).toEqual(['-b1', 0, 0]);
    expect(await ask(handler, 'a')).toBe('a2');
    await handler.close();
    expect(clock.pending).toBe(0);
  });

  test('is not closed by `idleMs` while it is busy, however long that takes', async () => {
    const clock = new PatientClock();
    const gate = new Gate();
    const log: string[] = [];
    const handler = keyHandler(
      () => ({
        handle: async () => {
          await gate.opened;
          return 'done';
        },
        close: () => void log.push('closed'),
      }),
      { idleMs: 1_000, clock },
    );
    const asked = ask(handler, 'a');
    await clock.pass(10_000);
    expect([log, handler.size]).toEqual([[], 1]);
    gate.open();
    expect(await asked).toBe('done');
    await clock.pass(1_250);
    expect([log, handler.size]).toEqual([['closed'], 0]);
  });

  test('is closed by `close()`, like those of all other keys, and new messages are then refused', async () => {
    const { handler, log } = recording();
    await ask(handler, 'a');
    await ask(handler, 'b');
    const closed = handler.close();
    expect(handler.close()).toBe(closed);
    await closed;
    expect(log.sort()).toEqual(['+a1', '+b1', '-a1', '-b1']);
    expect(await failureOf(ask(handler, 'a'))).toBeInstanceOf(HandlerClosedError);
    expect([handler.size, handler.ending]).toEqual([0, 0]);
  });
});

describe('a serial key handler', () => {
  test('handles the messages of a key one at a time, in order, and other keys concurrently', async () => {
    const log: string[] = [];
    const gates = new Map([
      ['one', new Gate()],
      ['two', new Gate()],
    ]);
    const handler = keyHandler(
      (key) =>
        async ({ type }) => {
          log.push(`${key} begins ${type}`);
          await gates.get(type)?.opened;
          log.push(`${key} ends ${type}`);
          return type;
        },
      { serial: true },
    );
    const asked = [ask(handler, 'a', 'one'), ask(handler, 'a', 'two')];
    await ask(handler, 'b', 'three');
    expect(log).toEqual(['a begins one', 'b begins three', 'b ends three']);
    gates.get('two')?.open();
    gates.get('one')?.open();
    expect(await Promise.all(asked)).toEqual(['one', 'two']);
    expect(log.slice(3)).toEqual(['a ends one', 'a begins two', 'a ends two']);
  });

  test('that is closed finishes the accepted messages, and then closes its handlers', async () => {
    const gate = new Gate();
    const log: string[] = [];
    const handler = keyHandler(
      (key) => ({
        handle: async ({ type }) => {
          await gate.opened;
          log.push(`${key} ${type}`);
          return type;
        },
        close: () => void log.push(`-${key}`),
      }),
      { serial: true },
    );
    const asked = [ask(handler, 'a', 'one'), ask(handler, 'a', 'two'), ask(handler, 'a', 'three')];
    const closed = handler.close();
    expect(await failureOf(ask(handler, 'a'))).toBeInstanceOf(HandlerClosedError);
    gate.open();
    expect(await Promise.all(asked)).toEqual(['one', 'two', 'three']);
    await closed;
    expect(log).toEqual(['a one', 'a two', 'a three', '-a']);
  });

  test('refuses a request of a handler to its own key, which would wait for itself', async () => {
    const transport = createMemoryTransport(onTestFinished);
    const client = new Client({ transport, numShards: 64 });
    const handler = keyHandler(
      (key) =>
        async ({ data }, context) => {
          const to = Buffer.from(data).toString();
          return to === '' ? key : client.requestKey(to, 'Ask', '', { within: context });
        },
      { serial: true },
    );
    await createTestCluster(transport, 3, 64, '', handler);
    expect(Buffer.from(await client.requestKey('a', 'Ask', 'b')).toString()).toBe('b');
    const failure = await failureOf(client.requestKey('a', 'Ask', 'a'));
    expect(failure).toMatchObject({ code: 'HANDLER_FAILED', cause: { code: 'SELF_REQUEST' } });
  });
});

test.each<readonly [KeyHandlerOptions | object, string]>([
  [{ cacheSize: 0 }, 'cacheSize must be a whole number of 1 or more, 1000000 at most, got 0'],
  [{ idleMs: 0 }, 'idleMs must be more than 0 ms, got 0'],
  [{ size: 5 }, 'unknown option "size"'],
])('`keyHandler` refuses the invalid options %o', (options, text) => {
  expect(() => keyHandler(() => () => 'x', options)).toThrow(InvalidShardingOptionError);
  expect(() => keyHandler(() => () => 'x', options)).toThrow(text);
});
