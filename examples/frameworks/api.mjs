// The handler that the recipes beside this file mount: one node, with a counter for each user.
import { Cluster } from 'chartmesh';
import { defineKind, entities, memoryStore } from 'chartmesh/durable';
import { expose, web } from 'chartmesh/web';
import { assign, createMachine } from 'xstate';

const machine = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

const { CLUSTER_PORT } = process.env;
await Cluster.start({
  store: memoryStore(),
  // This node has no peer and runs no step, so by default a signal would cut off its requests.
  stopOnSignals: true,
  ...(CLUSTER_PORT && { port: Number(CLUSTER_PORT) }),
});
const counters = entities(Cluster, defineKind({ name: 'counters', machine }));

export const api = web({
  // In place of a login, this believes the header `x-user`. Never do so outside an example.
  caller: ({ headers }) => (headers.get('x-user') ? { id: headers.get('x-user') } : null),
  kinds: {
    counters: expose(counters, {
      read: ({ caller, key }) => caller.id === key,
      view: ({ context }) => context,
      events: { add: null },
      send: () => true,
      create: { schema: null, allow: ({ caller, key }) => caller.id === key, input: () => ({}) },
    }),
  },
});

export const port = Number(process.env.PORT ?? 3000);
