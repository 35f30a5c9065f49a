import { expect } from 'vitest';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { Provider } from '../shop.ts';

/** `o-1` has halted because of its currency, `o-2` is paid, and `o-3` is open. */
export async function shopOn(store: EntityStore = memoryStore(), feeds: readonly string[] = []) {
  const node = await LocalNode.start({ nodeName: 'shop', store, guestsMayManage: true });
  const kind = {
    name: 'orders',
    machine: new Provider().machine,
    input: () => undefined,
    history: { keepMs: 3_600_000 },
  };
  const orders = entities(
    node.cluster,
    defineKind({
      ...kind,
      feeds,
      index: { currency: ({ context }) => context.currency, notes: ({ context }) => context.notes },
    }),
  );
  const env = { CHARTMESH_SEEDS: node.id, USER: 'ann' };
  const cli = (...args: readonly string[]) => callProgram(args, env);
  await orders.get('o-1').ask({ type: 'convert', currency: 'EURO', token: 'abc' }, { by: 'bob' });
  for (const key of ['o-1', 'o-2']) await orders.get(key).ask({ type: 'pay' });
  await orders.get('o-3').ask({ type: 'order:note' });
  await expect.poll(() => orders.get('o-1').snapshot()).toHaveProperty('halted');
  await expect.poll(() => orders.get('o-2').snapshot()).toHaveProperty('value', 'paid');
  return { node, kind, orders, cli };
}
