/** Keyed requests with values from another realm, such as Jest and `vm` create. */
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test } from 'vitest';
import { actorHandler } from '../../src/sharding/keys/actor-handler.ts';
import type { ServerHandler } from '../../src/sharding/requests/transport.ts';
import { createMemoryTransport } from '../../src/testing/sharding.ts';
import { failureOf } from './failure-of.ts';

async function ask(handler: ServerHandler, data?: Uint8Array): Promise<Uint8Array> {
  const transport = createMemoryTransport(onTestFinished);
  await transport.subscribeShard(1, handler);
  return transport.request({ shard: 1, type: 'ask', data, headers: { 'x-clstr-key': 'a' } });
}

const bytes: Uint8Array = runInNewContext('Uint8Array.of(104, 105)');

test.each<readonly [string, ServerHandler]>([
  ['the data', ({ data }) => data],
  ['an answer', () => bytes],
  [
    'the answer of an actor',
    actorHandler(() => () => bytes, { cacheSize: 1_024, toEvent: () => null }),
  ],
])('%s may be a Uint8Array from another JavaScript realm', async (_, handler) => {
  expect(Buffer.from(await ask(handler, bytes)).toString()).toBe('hi');
});

test('an error of another realm keeps its name, message and code', async () => {
  const code = 'throw Object.assign(new RangeError("too far"), { code: "E_FAR" })';
  const failure = await failureOf(ask(() => runInNewContext(code)));
  expect(failure).toMatchObject({
    message: 'The handler of shard 1 failed: too far',
    cause: { name: 'RangeError', message: 'too far', code: 'E_FAR' },
  });
});
