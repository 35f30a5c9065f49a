import assert from 'node:assert/strict';
import { assign, createMachine } from 'xstate';
import { seededRandom } from '../../dist/testing/index.js';
import {
  defineKind,
  entities,
  LocalCluster,
  postgresStore,
  reply,
  systemPorts,
} from '../support/build.mjs';
import { orderKind } from '../workflows/order-kind.mjs';

const account = createMachine({
  context: { cents: 0 },
  initial: 'open',
  states: {
    open: {
      after: { 86400000: 'closed' },
      on: {
        pay: {
          guard: ({ event }) => event.cents > 0,
          actions: [
            assign({ cents: ({ context, event }) => context.cents + event.cents }),
            reply(({ context }) => context.cents),
          ],
        },
      },
    },
    closed: { type: 'final' },
  },
});

/** Starts a node, and stops its clock. Each load gets the number of its run. */
export async function startLoads(meter, postgres) {
  const ports = systemPorts();
  const clock = meter.clockOf(ports.clock);
  const cluster = new LocalCluster({
    ...ports,
    clock,
    random: seededRandom(1),
    allowPortZero: true,
  });
  const store = postgresStore(meter.poolOf(postgres));
  await cluster.start({ nodeName: 'cost', host: '127.0.0.1', port: 0, store, leaseMs: 60_000 });
  const orders = entities(cluster, orderKind);
  const accounts = entities(
    cluster,
    defineKind({ name: 'accounts', machine: account, input: () => undefined }),
  );
  await Promise.all([orders.started, accounts.started]);
  meter.stopClock();
  return {
    loads: {
      async workflow(index) {
        const order = await orders.create(`o-${1_000 + index}`, { customer: 'c1' });
        assert.equal(await order.result(), 3);
      },
      async ask(index) {
        assert.equal(await accounts.get('a').ask({ type: 'pay', cents: 1 }), index + 1);
      },
    },
    stop() {
      meter.resumeClock();
      return cluster.stop();
    },
  };
}
