/** A crash or a fail-over loses a commit that a node has already seen. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import {
  defineKind,
  type EntityStore,
  entities,
  postgresStore,
} from '../../../../src/durable/index.ts';
import { LocalNode } from '../../../support/local-node.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { usePostgres } from './lab.ts';

const machine = createMachine({
  context: { cents: 0 },
  on: {
    credit: { actions: assign({ cents: ({ context, event }) => context.cents + event.cents }) },
  },
});

describePostgres('a message whose commit is lost between the read and the write', () => {
  const lab = usePostgres();

  test.each([
    ['does not run', 'delete from chartmesh_inbox', 0],
    [
      'is not mistaken for a new message with its id',
      `update chartmesh_inbox set at = at + 1, body = null, event = '{"type":"credit","cents":7}'`,
      7,
    ],
  ])('has no effect on its entity: it %s', async (_, loss, cents) => {
    const database = await lab.database();
    const real = postgresStore(lab.pool(database));
    const losses = [loss];
    const store: EntityStore = {
      ...real,
      open: async (...args) => {
        const session = await real.open(...args);
        const write = session.write.bind(session);
        session.write = async (request) => {
          for (const text of request.ran?.length ? losses.splice(0) : []) {
            await lab.sql(database, text);
          }
          return write(request);
        };
        return session;
      },
    };
    const { cluster } = await LocalNode.start({ store });
    const account = await entities(cluster, defineKind({ name: 'accounts', machine })).create('a');
    await account.post({ type: 'credit', cents: 100 });
    await expect.poll(() => losses).toEqual([]);
    await account.ask({ type: 'credit', cents: 0 }, { timeoutMs: 60_000 });
    expect((await account.snapshot())?.context).toEqual({ cents });
  });

  test('is not wrongly suspected for a plain SQL row whose time is not a safe integer, so that row still runs', async () => {
    const database = await lab.database();
    const { cluster } = await LocalNode.start({ store: postgresStore(lab.pool(database)) });
    const account = await entities(cluster, defineKind({ name: 'accounts', machine })).create('a');
    await lab.sql(
      database,
      `insert into chartmesh_inbox (cluster, kind, key, at, event)
      values ('default', 'accounts', 'a', 1798434000123456789, '{"type":"credit","cents":7}')`,
    );
    await account.post({ type: 'credit', cents: 100 });
    await expect.poll(() => lab.sql(database, 'table chartmesh_inbox')).toEqual([]);
    expect((await account.snapshot())?.context).toEqual({ cents: 107 });
  });
});
