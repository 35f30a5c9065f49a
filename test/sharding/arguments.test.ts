/**
 * Invalid arguments that only TypeScript would catch. Each is refused before the call has any
 * effect.
 */
import { expect, onTestFinished, test } from 'vitest';
import { Client } from '../../src/sharding/client/client.ts';
import { message, messageHandler, on } from '../../src/sharding/client/message.ts';
import { typedRequest } from '../../src/sharding/client/scoped-client.ts';
import { withTtl } from '../../src/sharding/envelope/envelope.ts';
import { actorHandler } from '../../src/sharding/keys/actor-handler.ts';
import { keyHandler } from '../../src/sharding/keys/key-handler.ts';
import { Node } from '../../src/sharding/node/node.ts';
import { ownerOfShard, shardsForNode } from '../../src/sharding/shards/ownership.ts';
import { createMemoryTransport } from '../../src/testing/sharding.ts';

const handler = () => 'x';
const create = () => handler;
/** A common mistake: the AbortController is passed instead of its signal. */
const signal = new AbortController();

function reasonOf(error: unknown): unknown {
  const { code, reason } = Object(error);
  return code === 'INVALID_SHARDING_OPTION' ? reason : error;
}

test.each<readonly [string, (...values: never[]) => unknown, readonly unknown[]]>([
  ['serial must be true or false, got "false"', keyHandler, [create, { serial: 'false' }]],
  ['extract must be a function, got "id"', keyHandler, [create, { extract: 'id' }]],
  ['toEvent must be a function, got 5', actorHandler, [create, { toEvent: 5 }]],
  ['input must be a function, got a value of type object', actorHandler, [create, { input: {} }]],
  ['unknown option "inputs"; did you mean "input"?', message, ['add', { inputs: {} }]],
  ['messageHandler takes the results of on(message, handle)', messageHandler, [handler]],
  ['on(message, handle) needs a function, got undefined', on, [message('add')]],
  ['a message type must be the result of message(\'name\'), got "add"', on, ['add', handler]],
  [
    'the scope must be the result of client.key(...) or client.shard(...), got 5',
    typedRequest,
    [5],
  ],
  ['the TTL must be 0 ms or more, got "5"', withTtl, ['5']],
  ['idleMs must be more than 0 ms, got "5"', actorHandler, [create, { cacheSize: 1, idleMs: '5' }]],
  ['the options must be an object, got an array', keyHandler, [create, []]],
  ['nodeIds must be an array, got "a,b"', ownerOfShard, [1, 'a,b']],
  ['nodeIds must be an array, got "a,b"', shardsForNode, ['a', 'a,b', 4]],
])('an invalid argument is refused with the reason: %s', (reason, call, values) => {
  let refused: unknown;
  try {
    Reflect.apply(call, null, values);
  } catch (error) {
    refused = reasonOf(error);
  }
  expect(refused).toBe(reason);
});

test('a transport refuses an invalid signal, context or timeout', async () => {
  const transport = createMemoryTransport(onTestFinished);
  let handled = 0;
  await transport.subscribeShard(0, () => {
    handled += 1;
  });
  const client = new Client({ transport, numShards: 1 });
  const node = new Node({ transport, shards: [0], handler });
  const refused = async (call: (option: never) => unknown, option: object) => {
    try {
      return await call(option as never);
    } catch (error) {
      return reasonOf(error);
    }
  };
  const ask = (option: never) => client.requestKey('a', 'add', '', option);
  const noSignal = 'signal must be an AbortSignal, got a value of type object';
  expect(await refused(ask, { signal })).toBe(noSignal);
  expect(await refused((option) => node.run(option), { signal })).toBe(noSignal);
  // The signal is passed instead of the options, as one would pass a context in Go.
  expect(await refused((option) => node.run(option), signal.signal)).toMatch(/^unknown option/);
  expect(await refused(ask, { timeoutMs: '5' })).toMatch(/^timeoutMs must be a positive number/);
  const logger = console.log;
  expect(await refused((option) => new Node(option), { transport, handler, logger })).toBe(
    'logger must have a method warn, got a value of type function',
  );
  expect(await refused(ask, { within: {} })).toMatch(/^`within` must be the context of a handler/);
  expect(await refused((option) => transport.close(option), { timeout: 5 })).toBe(
    'unknown option "timeout"; did you mean "timeoutMs"?',
  );
  const subscribe = (options: never) => transport.subscribeShard(1, handler, options);
  expect(await refused(subscribe, { onEnd: 5 })).toBe('onEnd must be a function, got 5');
  expect(await refused(subscribe, { onend: handler })).toMatch(/did you mean "onEnd"\?$/);
  expect(await refused((option) => transport.subscribeShard(1, option), { handler })).toBe(
    'the handler must be a function, got a value of type object',
  );
  expect([handled, transport.load().pending]).toEqual([0, 0]);
});
