import { expect, test } from 'vitest';
import { type AnyStateMachine, setup } from 'xstate';
import { message } from '../../../src/sharding/index.ts';
import { forAll, KEYS, moving, room, rooms } from '../rooms.ts';

const roomWith = (config: object, actors = {}): AnyStateMachine =>
  setup({ actors }).createMachine({ ...(room.config as object), ...config });

test('states are handed over even if each exceeds `maxMessageBytes` and together they exceed the send queue', async () => {
  const limits = { maxMessageBytes: 65_536, maxDataQueueBytes: 524_288 };
  const large = roomWith({ context: { log: [], text: 'x'.repeat(200_000) } });
  const { join, stop, askAll, warnings } = await rooms(
    moving(() => large),
    { config: { limits } },
  );
  await join('a');
  await askAll('add', 1);
  await join('b');
  await stop('a');
  expect([await askAll('get'), warnings]).toEqual([forAll([1]), []]);
});

test('requests to a moving shard wait longer than the usual two seconds as long as its states keep arriving', async () => {
  const large = roomWith({ context: { log: [], text: 'x'.repeat(100_000) } });
  const { sim, join, start, serve, askAll, clientOn, warnings } = await rooms(moving(() => large));
  await join('a');
  await askAll('add', 1);
  await start('b');
  sim.slowReceiver('b', 250_000);
  await sim.settle(serve('b').node.started);
  const client = clientOn('b');
  const logs = await sim.settle(
    Promise.all(KEYS.map((key) => client.key(key).request(message('get'), {}))),
  );
  expect([logs, warnings]).toEqual([forAll([1]), []]);
});
