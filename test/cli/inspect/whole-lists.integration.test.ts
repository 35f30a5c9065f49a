import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore, sqliteStore } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';
import { keysIn } from './whole-lists.fixtures.ts';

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

test('`ls entities --state` matches a state value of over 2,000 bytes by reading the record', async () => {
  const node = await auditsOn(memoryStore());
  const { stdout } = await callProgram([...LAST_PASSED, '--seed', node.id]);
  expect(keysIn(stdout)).toEqual(['b']);
  expect(stdout).toContain('complianceCheckNumber68.open, complianceCheckNumber69.passed');
});

test('`doctor` and `ls` say that their counts by state omit very long states', async () => {
  const node = await auditsOn(memoryStore());
  const says = 'audits: 2 have a state of more than 2,000 bytes, and never count as stuck';
  const doctor = await callProgram(['doctor', '--strict', '--seed', node.id]);
  expect([doctor.code, doctor.stdout.split('\n')[0]]).toEqual([0, says]);
  const { stdout, stderr } = await callProgram(['ls', '--seed', node.id]);
  expect(stdout).toMatch(/^entity:audits +\(too long\) +2 /m);
  expect(stderr).toContain(says);
});

describe('while no node runs', () => {
  test('`ls` still matches state values of over 2,000 bytes, and counts them in one row', async () => {
    const file = newFile();
    await (await auditsOn(sqliteStore(file))).cluster.stop();
    expect(keysIn((await callProgram([...LAST_PASSED, '--store', file])).stdout)).toEqual(['b']);
    const { stdout } = await callProgram(['ls', '--store', file]);
    expect(stdout).toMatch(/^entity:audits +\(too long\) +2 /m);
  });
});
