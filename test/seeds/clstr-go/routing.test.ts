/**
 * What clstr-go promises about clients and nodes. Transports are interchangeable, so the same tests
 * run in memory, and between real nodes on loopback.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  Client,
  type Envelope,
  KeyRequiredError,
  keyHandler,
  meshTransport,
  NoShardSubscriberError,
  ReservedHeaderError,
  type ServerHandler,
  shardsForNode,
  type Transport,
  typedRequest,
  withHeader,
  withTtl,
} from '../../../src/sharding/index.ts';
import { createMemoryTransport } from '../../../src/testing/sharding.ts';
import { startNode } from '../support/nodes.ts';
import { NUM_SHARDS, startDepot, textOf } from './depots.ts';

const DEPOTS = ['north', 'south'] as const;
const SEED = 'city';

type Transports = Readonly<Record<'north' | 'south' | 'courier', Transport>>;

async function inMemory(): Promise<Transports> {
  const transport = createMemoryTransport(onTestFinished);
  return { north: transport, south: transport, courier: transport };
}

async function overTcp(): Promise<Transports> {
  const north = await startNode('north');
  const south = await startNode('south', { seeds: [north.getLocalNodeId()] });
  const seeds = [north.getLocalNodeId(), south.getLocalNodeId()];
  const courier = await startNode('courier', { seeds });
  return {
    north: meshTransport(north),
    south: meshTransport(south),
    courier: meshTransport(courier),
  };
}

class Deposit {
  readonly parcel: string;

  constructor(parcel: string) {
    this.parcel = parcel;
  }
}

describe.each([
  ['in memory', inMemory],
  ['over TCP', overTcp],
])('%s', (_, connect) => {
  /** With this seed, `locker-7` is in shard 6 of `south`, and `locker-9` in shard 5 of `north`. */
  async function twoDepots(
    handlerOf = (depot: string): ServerHandler =>
      () =>
        depot,
  ) {
    const transports = await connect();
    const received: Envelope[] = [];
    const log: string[] = [];
    for (const nodeId of DEPOTS) {
      const handler = handlerOf(nodeId);
      await startDepot({
        nodeId,
        transport: transports[nodeId],
        shards: shardsForNode(nodeId, DEPOTS, NUM_SHARDS, SEED),
        handler: (envelope, context) => {
          received.push(envelope);
          log.push(`${nodeId} ${envelope.shard} ${envelope.type} ${textOf(envelope.data)}`);
          return handler(envelope, context);
        },
      });
    }
    const options = { transport: transports.courier, numShards: NUM_SHARDS, seed: SEED };
    const client = new Client(options);
    // Over TCP, the client learns of the owners a moment after they have subscribed.
    for (const shard of [10, 11]) {
      await expect.poll(() => client.shard(shard).getNodeInfo()).toHaveProperty('nodeId');
    }
    return { client, options, received, log };
  }

  test('a request for a key or a shard reaches its owner, and returns the reply', async () => {
    const { client, log } = await twoDepots();
    const replies = [
      await client.requestKey('locker-7', 'open', 'door 1'),
      await client.requestKey('locker-9', 'open', 'door 2'),
      await client.requestShard(0, 'count', 'free'),
      await client.key('locker-9').request(new Deposit('books')),
      await client.shard(3).request(new Deposit('shoes')),
    ];
    expect(replies.map(textOf)).toEqual(['south', 'north', 'south', 'north', 'south']);
    expect(log).toEqual([
      'south 6 open door 1',
      'north 5 open door 2',
      'south 0 count free',
      'north 5 Deposit {"parcel":"books"}',
      'south 3 Deposit {"parcel":"shoes"}',
    ]);
  });

  test('a notification for a key or a shard reaches its owner', async () => {
    const { client, log } = await twoDepots();
    client.notifyKey('locker-7', 'closed', 'door 1');
    client.notifyShard(1, 'audit', 'weekly');
    client.key('locker-9').notify(new Deposit('tea'));
    await expect
      .poll(() => log.toSorted())
      .toEqual([
        'north 1 audit weekly',
        'north 5 Deposit {"parcel":"tea"}',
        'south 6 closed door 1',
      ]);
  });

  test('getNodeInfo returns the id and shards of the owner, without its handler', async () => {
    const { client, log } = await twoDepots();
    expect(await client.key('locker-9').getNodeInfo()).toEqual({
      nodeId: 'north',
      shards: [1, 2, 5, 8, 11],
    });
    expect(log).toEqual([]);
  });

  test('a typed request sends JSON to the handler of its key, and decodes the reply', async () => {
    const { client } = await twoDepots((depot) =>
      keyHandler((locker) => {
        const parcels: string[] = [];
        return ({ data }) => {
          parcels.push(JSON.parse(textOf(data)).parcel);
          return JSON.stringify({ place: `${depot}/${locker}`, parcels });
        };
      }),
    );
    const deposit = (locker: string, parcel: string) =>
      typedRequest<Deposit, { place: string; parcels: string[] }>(client.key(locker)).request(
        new Deposit(parcel),
      );
    await deposit('locker-7', 'books');
    expect(await deposit('locker-8', 'tea')).toEqual({ place: 'south/locker-8', parcels: ['tea'] });
    expect(await deposit('locker-7', 'shoes')).toEqual({
      place: 'south/locker-7',
      parcels: ['books', 'shoes'],
    });
  });

  test('the headers and the TTL of a client and of a call reach the handler', async () => {
    const { options, received } = await twoDepots();
    const client = new Client({ ...options, envelopeOptions: [withHeader('van', '14')] });
    await client.requestKey('locker-7', 'open', '', withHeader('shift', 'late'), withTtl(90_000));
    await client.requestShard(2, 'count');
    expect(received.map(({ headers }) => headers)).toEqual([
      { van: '14', shift: 'late', 'x-clstr-key': 'locker-7' },
      { van: '14' },
    ]);
    // A handler gets the time that remains, which depends on the speed of the host.
    const [limited, unlimited] = received.map((envelope) => envelope.ttl());
    expect(limited).toBeGreaterThan(0);
    expect(limited).toBeLessThanOrEqual(90_000);
    expect(unlimited).toBe(0);
  });

  test('an empty key, a reserved header and a shard without an owner are errors', async () => {
    const { client, options, log } = await twoDepots();
    await expect(client.requestKey('', 'open')).rejects.toThrow(KeyRequiredError);
    await expect(
      client.requestKey('locker-7', 'open', '', withHeader('x-clstr-van', '14')),
    ).rejects.toThrow(ReservedHeaderError);
    const wider = new Client({ ...options, numShards: 13 });
    await expect(wider.requestShard(12, 'count')).rejects.toThrow(NoShardSubscriberError);
    expect(log).toEqual([]);
  });
});
