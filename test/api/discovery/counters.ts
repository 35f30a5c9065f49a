/** Shared by the tests of links through the store. */
import { assign, setup } from 'xstate';
import { ActorsOwner } from '../../../src/actors/actor-owners.ts';
import { defineKind } from '../../../src/durable/index.ts';
import type { LocalCluster } from '../../../src/index.ts';
import { reply } from '../../../src/machine.ts';

const machine = setup({}).createMachine({
  context: { count: 0 },
  on: {
    add: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ context }) => context.count),
      ],
    },
  },
});

export const counters = defineKind({ name: 'counters', machine, input: () => undefined });

/** The peers that the node reports to `chartmesh doctor` as linked through the store. */
export function storeLinksOf(cluster: LocalCluster): readonly string[] {
  return ActorsOwner.internals(cluster.actors)?.actors.manager?.diagnose().storeLinks ?? [];
}
