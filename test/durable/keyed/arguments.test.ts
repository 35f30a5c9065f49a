import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, defineQueue, queue } from '../../../src/durable/index.ts';
import { createCluster } from '../../../src/index.ts';
import { limit } from '../../../src/machine.ts';
import { startQueue } from './queue-site.ts';

const run = () => {};

describe('a mistake is refused with its cause', () => {
  test.each([
    [{ name: 'a.queue' }, 'does not end in .queue'],
    [{ run: undefined }, 'run'],
    [{ perKey: 0 }, 'perKey'],
    [{ batch: 1_001 }, 'from 1 to 1000'],
    [{ keyRate: { count: 5 } }, 'keyRate'],
    [{ retrys: 3 }, 'retries'],
    [{ timeoutMs: 0 }, 'timeoutMs'],
    [{ forgetAfterMs: 60_000 }, '14 days'],
    [{ limit: limit('a', { concurrency: 2, perGroup: 1 }) }, 'use perKey and keyRate'],
  ])('by defineQueue: %j', (options, cause) => {
    expect(() => defineQueue({ name: 'a', run, ...options } as never)).toThrow(cause);
  });

  test.each([
    [defineKind({ name: 'a', machine: createMachine({}) }), {}, 'defineQueue()'],
    [{ name: 'a.queue' }, {}, 'does not end in .queue'],
    [{ name: 'a', run }, {}, 'run'],
    [{ name: 'a' }, { sharedKeys: 0 }, 'sharedKeys'],
  ])('by queue: %$', (given, options, cause) => {
    expect(() => queue(createCluster(), given as never, options)).toThrow(cause);
  });

  test('by the methods of a queue', async () => {
    const { hooks, done } = await startQueue();
    const mistakes = [
      [() => hooks.add(1, { key: undefined } as never), 'omit the option'],
      [() => hooks.add(1, 'acme' as never), 'such as { key }'],
      [() => hooks.add(1, { key: '~1' }), 'must not begin with ~'],
      [() => hooks.add(1, { kye: 'a' } as never), /kye.*key/],
      [() => hooks.add(run, { key: 'a' }), 'function'],
      [() => hooks.configure('a', { perKey: 101 }), 'perKey'],
      [() => hooks.drop('a', ['first']), 'not the id of an item'],
      [() => hooks.drop('a', {} as never), '{ all: true }'],
      [() => hooks.items('a', { after: 'x' }), 'not the id of an item'],
    ] as const;
    for (const [call, cause] of mistakes) await expect(call()).rejects.toThrow(cause);
    expect(done).toEqual([]);
  });
});
