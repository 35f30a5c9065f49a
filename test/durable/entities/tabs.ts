/** A kind for the tests of posts, and real nodes that serve it. */
import { expect, onTestFinished } from 'vitest';
import { assign, setup } from 'xstate';
import { defineKind, type EntityStore, entities } from '../../../src/durable/index.ts';
import { createCluster } from '../../../src/index.ts';
import { freePort } from '../../support/free-port.ts';

const tab = setup({
  types: {
    input: {} as { guest: string },
    context: {} as { guest: string; items: number[] },
    events: {} as { type: 'add'; n: number },
  },
}).createMachine({
  context: ({ input }) => ({ guest: input.guest, items: [] }),
  on: { add: { actions: assign({ items: ({ context, event }) => [...context.items, event.n] }) } },
});

export const tabKind = defineKind({ name: 'tabs', machine: tab, history: { keepMs: 86_400_000 } });

/** Starts a node with the store. The node stops after the test. */
export async function nodeOf(store: EntityStore) {
  const cluster = createCluster();
  const port = await freePort();
  await cluster.start({ store, port, host: '127.0.0.1' });
  onTestFinished(() => cluster.stop());
  return { cluster, seed: `127.0.0.1:${port}` };
}

/** Starts a node like `nodeOf`, and waits until it serves the kind `tabs`. */
export async function serveTabs(store: EntityStore) {
  const node = await nodeOf(store);
  const tabs = entities(node.cluster, tabKind);
  await tabs.started;
  const items = async (key: string) => (await tabs.get(key).snapshot())?.context.items;
  return { ...node, tabs, items };
}

/**
 * Checks that a feed handler can create entities and post to them in its transaction. The handler
 * creates a tab for each waiter. Its first attempt throws after posting, and its second does not
 * await its last posts.
 */
export async function expectPostsOfFeed({
  cluster,
  tabs,
  items,
}: Awaited<ReturnType<typeof serveTabs>>) {
  const waiters = entities(cluster, defineKind({ name: 'waiters', machine: tab, feeds: ['tabs'] }));
  let attempts = 0;
  waiters.feed('tabs', async ({ key, context }, tx) => {
    attempts += 1;
    await tabs.create(key, { guest: context.guest }, { tx });
    await tabs.get(key).post({ type: 'add', n: attempts }, { tx });
    if (attempts === 1) throw new Error('not yet');
    for (const n of [3, 4, 5]) void tabs.get(key).post({ type: 'add', n }, { tx });
  });
  await waiters.create('w', { guest: 'ann' });
  await expect.poll(() => items('w')).toEqual([2, 3, 4, 5]);
}
