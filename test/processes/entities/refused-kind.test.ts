/** A node reports that it does not serve a moved kind, although nobody calls that kind. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, postgresStore } from '../../../src/durable/index.ts';
import { usePostgres } from '../../durable/store/postgres/lab.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres } from '../../support/postgres-server.ts';

const kind = defineKind({ name: 'reviews', machine: createMachine({}) });

describePostgres('after `chartmesh move` has moved a kind to another database', () => {
  const lab = usePostgres();

  async function newDatabase() {
    const options = await lab.database();
    const url = `postgres://test@/${options.database}?host=${lab.server.options.host}`;
    return { url, store: postgresStore(lab.pool(options)) };
  }

  test('a node that is given the kind’s old store, or a wrong one, emits `entity.troubled` without any call to the kind', async () => {
    const [main, own] = [await newDatabase(), await newDatabase()];
    const { cluster } = await LocalNode.start({ store: main.store, leaseMs: 60_000 });
    const served = entities(cluster, kind);
    await served.create('r-1', undefined, { timeoutMs: 60_000 });
    await served.stop();
    const args = ['move', 'reviews', '--store', main.url, '--to', `${own.url}&schema=typo`];
    expect(await callProgram([...args, '--yes'])).toMatchObject({ code: 0 });

    const reports: string[] = [];
    cluster.events$.subscribe((event) => {
      if (event.type === 'entity.troubled') reports.push(`${event.code} ${event.error}`);
    });
    for (const store of [main.store, own.store]) {
      const refused = entities(cluster, kind, { store });
      await refused.started.catch(() => {});
      await refused.stop();
    }
    expect(reports).toEqual([
      expect.stringMatching(/^STORE_SETUP .*"reviews" has moved to .*schema=typo/),
      expect.stringMatching(/^STORE_SETUP .*would be empty in the schema "public"/),
    ]);
  });
});
