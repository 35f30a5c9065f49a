import { expect, test } from 'vitest';
import type { EndpointHandler } from '../../../../src/actors/endpoints/endpoints.ts';
import { OutgoingRequests } from '../../../../src/sharding/carriers/mesh/outgoing-requests.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { startPair } from '../../../actors/actor-pair.ts';

test('a request that waited for a subscriber of its shard arrives before later requests', async () => {
  const { here, there } = await startPair();
  const types: unknown[] = [];
  const keeper: EndpointHandler = {
    kind: 'log',
    received: (message) => types.push(Array.isArray(message) && message[4]),
    announced: () => {},
    withdrawn: () => {},
    nodeLost: () => {},
    stopped: () => {},
  };
  const { endpoints, loopback } = there.actors.running();
  const { number } = endpoints.open(keeper, loopback);
  const line = here.actors.running().association(there.id);
  if (line === undefined) throw new Error('the nodes are connected');

  const outgoing = new OutgoingRequests(systemClock, 1_000, () => {});
  const notify = (shard: number, type: string) => {
    const frame = { exchange: 0, shard, type, data: new Uint8Array(0), headers: {} };
    expect(outgoing.send({ ...frame, ttlMs: 0, timeoutMs: 0 })).toBe(null);
  };
  notify(7, 'one');
  notify(8, 'of nobody');
  notify(7, 'two');
  const station = { association: line, number, kind: 'log', notice: new Uint8Array(0) };
  outgoing.setShards(station, new Set([7]));
  notify(7, 'three');
  outgoing.endpointsKnown();
  notify(7, 'four');
  await expect.poll(() => types.length === 4).toBe(true);
  expect(types).toEqual(['one', 'two', 'three', 'four']);
});
