import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { defineKind, entities, postgresStore } from '../../../../src/durable/index.ts';
import { sequence } from '../../../../src/machine.ts';
import { LocalNode } from '../../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../../support/postgres-server.ts';

describePostgres('concurrent creations with `tx`', () => {
  test('are rolled back with their savepoint, or committed with their transaction', async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const pool = new pg.Pool(server.options).on('error', () => {});
    onTestFinished(() => pool.end());
    const { cluster } = await LocalNode.start({ nodeName: 'a' });
    const machine = sequence()
      .step('run', () => 1)
      .done();
    const jobs = entities(cluster, defineKind({ name: 'jobs', machine }), {
      store: postgresStore(pool),
    });
    await jobs.started;

    const tx = await pool.connect();
    const add = (keys: string) =>
      Promise.all([...keys].map((key) => jobs.create(key, undefined, { tx })));
    await tx.query('begin');
    await add('abc');
    await tx.query('savepoint more');
    await add('def');
    await tx.query('rollback to more');
    await add('ghi');
    await tx.query('commit');
    tx.release();

    let existing = '';
    for (const key of 'abcdefghi') if (await jobs.get(key).snapshot()) existing += key;
    expect(existing).toBe('abcghi');
    await cluster.stop();
  });
});
