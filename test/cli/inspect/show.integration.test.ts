import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

test('`show` names the feed whose handler fails for the entity', async () => {
  const node = await LocalNode.start({ store: memoryStore() });
  const kind = defineKind({ name: 'loans', machine: createMachine({}), feeds: ['ledger', 'mail'] });
  const loans = entities(node.cluster, kind);
  loans.feed('ledger', () => Promise.reject(new Error('no column')));
  await loans.create('l');
  await expect
    .poll(async () => (await callProgram(['show', 'loans/l', '--seed', node.id])).stdout)
    .toContain(
      '\nheld: the handler of the feed ledger fails for this entity, so its later entries wait\n',
    );
});
