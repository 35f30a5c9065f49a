import { createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

export const machine = createMachine({
  id: 'claim',
  initial: 'open',
  states: {
    open: { on: { fail: 'failed', refund: 'refund', review: 'review' } },
    failed: {},
    refund: { initial: 'failed', states: { failed: {} } },
    review: { id: 'byHand' },
  },
});

/** Each claim has received the event that its key names. */
export async function claimsOn(store: EntityStore) {
  const node = await LocalNode.start({ nodeName: 'a', store });
  const kind = defineKind({ name: 'claims', machine, index: { year: () => 2026 } });
  const claims = entities(node.cluster, kind);
  for (const type of ['fail', 'refund', 'review']) await (await claims.create(type)).ask({ type });
  return { node, claims };
}

export async function listed(...args: readonly string[]) {
  const { stdout } = await callProgram(['ls', 'entities', 'claims', ...args]);
  return [...stdout.matchAll(/^claims\/(\w+)/gm)].map(([, key]) => key).sort();
}
