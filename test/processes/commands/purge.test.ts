/** `forget --purge` on real databases, with more waiting posts than a single write deletes. */
import { describe, expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import {
  defineKind,
  type EntityStore,
  entities,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { fail } from '../../durable/entities/entity-nodes.ts';
import { usePostgres } from '../../durable/store/postgres/lab.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';

const machine = createMachine({
  context: { seen: [] as unknown[] },
  initial: 'open',
  states: { open: { on: { break: 'breaking' } }, breaking: { after: { 1: { guard: fail } } } },
  on: { add: { actions: assign({ seen: ({ context, event }) => [...context.seen, event.n] }) } },
});

async function expectPurge(store: EntityStore, address: string): Promise<void> {
  const { cluster } = await LocalNode.start({ store, guestsMayManage: true });
  const lists = entities(cluster, defineKind({ name: 'lists', machine, input: () => undefined }));
  for (const key of 'ab') await lists.get(key).ask({ type: 'break' }, { timeoutMs: 60_000 });
  await expect.poll(() => lists.list({ status: 'halted' })).toHaveLength(2);
  for (let n = 0; n < 300; n += 1) await lists.get('a').post({ type: 'add', n });
  await lists.get('b').post({ type: 'add', n: 'kept' });

  const run = (...args: string[]) => callProgram(['forget', ...args, '--yes', '--store', address]);
  expect(await run('lists/a', '--purge')).toEqual({
    code: 0,
    stdout: '',
    stderr:
      'lists/a will be erased permanently, with state, history, dead letters and waiting messages\nit is unfinished\n',
  });
  expect(await run('lists/b')).toMatchObject({ code: 0 });
  await lists.get('a').post({ type: 'add', n: 'later' });
  await expect
    .poll(async () => (await lists.list()).map(({ context }) => context))
    .toEqual([{ seen: ['later'] }, { seen: ['kept'] }]);
  expect(await lists.deadLetters()).toEqual([]);
}

describePostgres('purging on PostgreSQL', () => {
  const lab = usePostgres();
  test('`forget --purge` deletes the waiting posts of its entity, and a plain `forget` keeps them', async () => {
    const { database } = await lab.database();
    const address = `postgres://test@/${database}?host=${lab.server.options.host}`;
    await expectPurge(postgresStore(lab.pool({ database })), address);
  });
});

describe('purging on SQLite', () => {
  test('`forget --purge` deletes the waiting posts of its entity, and a plain `forget` keeps them', async () => {
    const file = newFile();
    await expectPurge(sqliteStore(file), file);
  });
});
