import { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, postgresStore } from '../../../../src/durable/index.ts';
import { LocalNode } from '../../../support/local-node.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { listByFind } from '../list.ts';
import { usePostgres } from './lab.ts';

/** Refuses a statement that writes more than 1,024 shards, as its timeout would on a slow server. */
const SMALL_STATEMENTS = `
  create function refuse_many() returns trigger language plpgsql as $$ begin
    if (select count(*) from written) > 1024 then raise 'too many' using errcode = '57014'; end if;
    return null;
  end $$;
  create trigger inserts after insert on chartmesh_shard referencing new table as written
    for each statement execute function refuse_many();
  create trigger updates after update on chartmesh_shard referencing new table as written
    for each statement execute function refuse_many();`;

describePostgres('a node with many kinds', () => {
  const lab = usePostgres();

  test('creates and claims their shards in statements of at most 1,024 shards', async () => {
    const database = await lab.database();
    const store = postgresStore(lab.pool(database));
    const { cluster } = await LocalNode.start({ nodeName: 'a', store, leaseMs: 60_000 });
    const client = await lab.client(database);
    await client.query(SMALL_STATEMENTS);
    const machine = createMachine({});
    const kinds = Array.from({ length: 10 }, (_, n) => defineKind({ name: `k${n}`, machine }));
    await Promise.all(kinds.map((kind) => entities(cluster, kind).started));
    const { rows } = await client.query('select count(life)::int owned from chartmesh_shard');
    expect(rows).toEqual([{ owned: 2_560 }]);
    await cluster.stop();
  });

  test('downloads the kinds of a lease only when they have changed', async () => {
    const sockets: Socket[] = [];
    const stream = () => {
      sockets.push(new Socket());
      return sockets.at(-1);
    };
    const received = () => sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0);
    const session = await lab.open({ ...(await lab.database()), stream });
    for (const version of [1, 2, 1]) {
      const serves = Array.from({ length: 100 }, (_, n) => ({ kind: `k${n}`, version }));
      await session.join(1, 'a', serves, 1);
      await session.renew(1);
      const before = received();
      expect((await session.renew(1)).lives).toMatchObject([{ serves }]);
      expect(received() - before).toBeLessThan(1_000);
    }
  });

  test('lists entities without waiting for the counts of all kinds', async () => {
    const session = await lab.owned(await lab.database());
    const order: string[] = [];
    const counts = Array.from({ length: 30 }, (_, n) =>
      session.count(`k${n}`).then(() => order.push('count')),
    );
    await counts[0];
    await Promise.all([
      ...counts,
      listByFind(session, { kind: 'orders', limit: 1 }).then(() => order.push('list')),
    ]);
    expect(order.indexOf('list')).toBeLessThan(10);
  });
});
