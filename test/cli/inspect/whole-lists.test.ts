/** A list has each entity that its filters name, however its state is stored. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore, sqliteStore } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { TableSession } from '../../../src/durable/store/table-session.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describeSqlite, newFile } from '../../support/sqlite.ts';

function keysIn(stdout: string): readonly string[] {
  return [...stdout.matchAll(/^\w+\/(\w+)/gm)].map(([, key]) => key ?? '').sort();
}

const order = createMachine({
  initial: 'unpaid',
  states: {
    unpaid: {
      initial: 'new',
      on: { pay: 'paid' },
      states: { new: { on: { remind: 'reminded' } }, reminded: {} },
    },
    paid: {},
  },
});

test.each([
  [[], ['a', 'b', 'c']],
  [
    ['--state', 'unpaid'],
    ['a', 'b'],
  ],
])(
  '`ls entities` with the filter %j includes entities that move into a previously empty state while it runs',
  async (filter, keys) => {
    const node = await LocalNode.start({ nodeName: 'a', store: memoryStore() });
    const orders = entities(node.cluster, defineKind({ name: 'orders', machine: order }));
    for (const key of ['a', 'b', 'c']) await orders.create(key);
    const { find } = TableSession.prototype;
    const spy = vi.spyOn(TableSession.prototype, 'find');
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementationOnce(async function (this: TableSession, query) {
      await orders.get('b').ask({ type: 'remind' });
      await orders.get('c').ask({ type: 'pay' });
      return find.call(this, query);
    });
    const { stdout } = await callProgram([
      'ls',
      'entities',
      'orders',
      ...filter,
      '--seed',
      node.id,
    ]);
    expect(keysIn(stdout)).toEqual(keys);
  },
);

/** The state of an audit takes some 2,500 bytes. */
const audit = createMachine({
  id: 'audit',
  type: 'parallel',
  states: Object.fromEntries(
    Array.from({ length: 70 }, (_, number) => [
      `complianceCheckNumber${number}`,
      { initial: 'open', states: { open: { on: { [`pass${number}`]: 'passed' } }, passed: {} } },
    ]),
  ),
});
const LAST_PASSED = ['ls', 'entities', 'audits', '--state', 'complianceCheckNumber69.passed'];

async function auditsOn(store: EntityStore) {
  const node = await LocalNode.start({ nodeName: 'a', store });
  const audits = entities(node.cluster, defineKind({ name: 'audits', machine: audit }));
  await audits.create('a');
  await (await audits.create('b')).ask({ type: 'pass69' });
  return node;
}

test('`ls entities --state` matches a state value of over 2,000 bytes by reading the record', {
  tags: 'slow',
}, async () => {
  const node = await auditsOn(memoryStore());
  const { stdout } = await callProgram([...LAST_PASSED, '--seed', node.id]);
  expect(keysIn(stdout)).toEqual(['b']);
  expect(stdout).toContain('complianceCheckNumber68.open, complianceCheckNumber69.passed');
});

test('`doctor` and `ls` say that their counts by state omit very long states', {
  tags: 'slow',
}, async () => {
  const node = await auditsOn(memoryStore());
  const says = 'audits: 2 have a state of more than 2,000 bytes, and never count as stuck';
  const doctor = await callProgram(['doctor', '--strict', '--seed', node.id]);
  expect([doctor.code, doctor.stdout.split('\n')[0]]).toEqual([0, says]);
  const { stdout, stderr } = await callProgram(['ls', '--seed', node.id]);
  expect(stdout).toMatch(/^entity:audits +\(too long\) +2 /m);
  expect(stderr).toContain(says);
});

describeSqlite('while no node runs', () => {
  test('`ls` still matches state values of over 2,000 bytes, and counts them in one row', {
    tags: 'slow',
  }, async () => {
    const file = newFile();
    await (await auditsOn(sqliteStore(file))).cluster.stop();
    expect(keysIn((await callProgram([...LAST_PASSED, '--store', file])).stdout)).toEqual(['b']);
    const { stdout } = await callProgram(['ls', '--store', file]);
    expect(stdout).toMatch(/^entity:audits +\(too long\) +2 /m);
  });
});
