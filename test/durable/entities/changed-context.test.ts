import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';

test('a real node reports once that an action changes the context in place', async () => {
  const machine = setup({
    types: { context: {} as { lines: number[] } },
    actions: { add: ({ context }) => void context.lines.push(1), read: () => {} },
  }).createMachine({ context: () => ({ lines: [] }), on: { go: { actions: ['read', 'add'] } } });
  const { cluster } = await LocalNode.start({ nodeName: 'a', store: memoryStore() });
  const troubles: string[] = [];
  cluster.events$.subscribe((event) => {
    if (event.type === 'entity.troubled') troubles.push(String(event.error));
  });
  const carts = entities(cluster, defineKind({ name: 'carts', machine, input: () => undefined }));
  for (const key of ['a', 'a', 'b']) await carts.get(key).ask({ type: 'go' });
  await cluster.stop();
  expect(troubles).toEqual([expect.stringContaining("'carts:add' changes the context in place")]);
});
