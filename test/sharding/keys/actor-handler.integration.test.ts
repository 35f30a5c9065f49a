import { describe, expect, test } from 'vitest';
import { createActor } from 'xstate';
import type { Server } from '../../../src/actors/refs/behavior.ts';
import { ShardOverloadedError } from '../../../src/errors/sharding.ts';
import type { NotifyFailure } from '../../../src/sharding/requests/transport.ts';
import { failureOf } from '../failure-of.ts';
import { counter, setUp } from './actor-handler.fixtures.ts';

describe('`actorHandler` with behaviors other than machines:', () => {
  test('a server with a full mailbox refuses requests and too many bytes, and other keys still work', async () => {
    const begun: string[] = [];
    const server: Server<number> = {
      init: () => 0,
      handleCall: (_message, state) => [state, state],
      handleCast: async (_message, state) => {
        begun.push('cast');
        if (begun.length === 1) await wait(100);
        return state + 1;
      },
    };
    const made = await setUp((key) => (key === 'a' ? (server as Server) : () => key));
    const { clock, client, ask } = made;
    const wait = (ms: number) => new Promise<void>((resolve) => clock.setTimeout(resolve, ms));
    for (let cast = 0; cast < 10_001; cast += 1) client.notifyKey('a', 'add');
    await clock.quiet();
    const failure = await failureOf(ask('a', 'read'));
    expect(failure).toBeInstanceOf(ShardOverloadedError);
    expect(failure).toMatchObject({ full: 'key', delivered: 'no', retryable: true });
    const failures: NotifyFailure[] = [];
    client.failures$.subscribe((told) => failures.push(told));
    client.notifyKey('a', 'add', JSON.stringify('x'.repeat(10_000)));
    await clock.quiet();
    expect(failures).toMatchObject([
      { type: 'add', error: { code: 'SHARD_OVERLOADED', full: 'key', delivered: 'no' } },
    ]);
    expect([await ask('b', 'read'), begun]).toEqual(['b', ['cast']]);
    await clock.pass(100);
    expect(await ask('a', 'read')).toBe(10_001);
  });
});

test('after requests to 1,100 keys, only the 1,024 actors of `cacheSize` run', async () => {
  let running = 0;
  const { ask, handler, clock } = await setUp((key) => {
    const actor = createActor(counter, { input: { key } });
    running += 1;
    actor.subscribe({
      complete: () => {
        running -= 1;
      },
    });
    return actor;
  });
  for (let key = 0; key < 1_100; key += 1) await ask(`key-${key}`, 'read');
  await clock.quiet();
  expect([running, handler.size, handler.ending]).toEqual([1_024, 1_024, 0]);
});
