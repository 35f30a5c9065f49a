/** Shard ownership on a real store, in real time. */
import { Pool } from 'pg';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Ownership } from '../../../src/durable/ownership/ownership.ts';
import type { ShardHost } from '../../../src/durable/ownership/shard-host.ts';
import type { StoreSession } from '../../../src/durable/store/entity-store.ts';
import { postgresStore } from '../../../src/durable/store/postgres/postgres-store.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { systemRandom } from '../../../src/system/random.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';

const KIND = 'orders';
const SHARDS = 64;

interface Member {
  readonly ownership: Ownership;
  readonly store: StoreSession;
}

describePostgres('ownership on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: Pool;
  const members = new Map<string, Member>();

  beforeAll(async () => {
    server = await PostgresServer.start();
    pool = new Pool(server.options);
  });
  afterAll(async () => {
    await Promise.all([...members.values()].map(({ ownership }) => ownership.leave(1_000)));
    await Promise.all([...members.values()].map(({ store }) => store.close()));
    await pool.end();
    await server.stop();
  });

  const host: ShardHost = {
    gained: () => {},
    lost: () => {},
    isQuiet: () => true,
    isAwake: () => false,
    kept: () => {},
    finish: async () => {},
    moved: () => {},
    reached: () => {},
  };

  async function join(node: string): Promise<void> {
    const store = await postgresStore(pool).open('ownership', systemClock);
    const ownership = new Ownership({
      node,
      store,
      storeName: 'postgres',
      clock: systemClock,
      random: systemRandom,
      mesh: {
        send: (message, to) => {
          for (const [name, member] of members) {
            if (name !== node && (to ?? name) === name) {
              systemClock.setTimeout(() => member.ownership.receive(message, node), 0);
            }
          }
        },
        probe: async (name) => members.has(name),
      },
      host,
      shards: SHARDS,
    });
    ownership.serve(KIND, 1);
    // The member is registered before it starts, so that messages that the others send meanwhile
    // are not lost.
    members.set(node, { ownership, store });
    await ownership.start();
    for (const [name, member] of members) {
      if (name === node) continue;
      member.ownership.peerUp(node);
      ownership.peerUp(name);
    }
  }

  /** How many shards each node owns, or null while these do not add up to all shards. */
  function shares(): readonly number[] | null {
    const all = [...members.values()].map(({ ownership }) => {
      const shards = Array.from({ length: SHARDS }, (_, shard) => shard);
      return shards.filter((shard) => ownership.isMine(KIND, shard)).length;
    });
    return all.reduce((sum, count) => sum + count, 0) === SHARDS ? all : null;
  }

  it('the shards are spread evenly again after nodes join, leave and die', async () => {
    for (const node of 'abcd') await join(node);
    await vi.waitFor(() => expect(shares()).toEqual([16, 16, 16, 16]), 60_000);

    const leaving = members.get('b');
    await leaving?.ownership.leave(5_000);
    await leaving?.store.close();
    members.delete('b');
    await vi.waitFor(() => expect(shares()?.toSorted()).toEqual([21, 21, 22]), 60_000);

    // Without its store a node stops renewing; the others assume that its process has died.
    const dead = members.get('c');
    members.delete('c');
    await dead?.store.close();
    for (const { ownership } of members.values()) ownership.peerGone('c');
    await vi.waitFor(() => expect(shares()).toEqual([32, 32]), 60_000);
    await dead?.ownership.leave(100);
  });
});
