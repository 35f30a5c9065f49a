import { type AnyActorLogic, fromPromise, raise, setup } from 'xstate';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { EntityNodes } from '../entities/entity-nodes.ts';

const HOUR_MS = 3_600_000;
export const machine = 'entity:orders';

export function readerOf(site: EntityNodes) {
  const reader = new InventoryReader(site.sim.node('n1').cluster);
  return {
    total: async () =>
      (await site.sim.settle(reader.counts())).machines.find((each) => each.machine === machine),
    show: (key: string) => site.sim.settle(reader.show({ machine, key })),
    halted: async () => (await site.sim.settle(reader.list({ machine, isHalted: true }))).rows,
  };
}

export const tell = (site: EntityNodes, key: string, type: string) =>
  site.outcome(site.get('orders', key).ask({ type }));

export const order = setup({
  actors: {
    charge: fromPromise(async ({ input }) => {
      throw new Error(`503 from the provider for ${input}, token=abc`);
    }),
    hang: fromPromise(() => new Promise(() => {})),
  },
}).createMachine({
  id: 'order',
  initial: 'open',
  on: { close: '.closed' },
  states: {
    open: {
      on: { pay: 'charging', wait: 'waiting', nap: 'idle', pack: 'packing', hang: 'calling' },
    },
    charging: { invoke: { src: 'charge', input: ({ event }) => event.id } },
    waiting: { after: { [720 * HOUR_MS]: 'closed' } },
    idle: { on: { plan: { actions: raise({ type: 'close' }, { delay: 720 * HOUR_MS }) } } },
    calling: { invoke: { src: 'hang' }, after: { [720 * HOUR_MS]: 'closed' } },
    packing: { meta: { stuckAfterMs: 60_000 }, after: { [720 * HOUR_MS]: 'closed' } },
    closed: { type: 'final' },
  },
});

export const shop = (logic: AnyActorLogic = order) =>
  EntityNodes.start(() => [{ name: 'orders', machine: logic }]);
