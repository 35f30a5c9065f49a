import { Cluster, type ReplyTo, reply } from 'chartmesh';
import { setup } from 'xstate';
import { startNode } from './node.ts';

export const inventory = setup({
  types: {
    input: {} as { stock: Record<string, number> },
    context: {} as { stock: Map<string, number> },
    events: {} as { type: 'count'; item: string; replyTo?: ReplyTo<number> },
  },
  actions: { replyWithCount: reply(({ context, event }) => context.stock.get(event.item) ?? 0) },
}).createMachine({
  id: 'inventory',
  context: ({ input }) => ({ stock: new Map(Object.entries(input.stock)) }),
  initial: 'open',
  states: { open: { on: { count: { actions: 'replyWithCount' } } } },
});

const { actors } = Cluster;
actors.behaviors.register('inventory', inventory);
await startNode('inventory');

const input = { stock: { tea: 40, cups: 3 } };
const replica = await actors.spawn<typeof inventory>('inventory', { input });
await actors.group<typeof inventory>('inventory').join(replica);
console.log('ready');
