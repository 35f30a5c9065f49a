import assert from 'node:assert/strict';
import { assign, createMachine } from 'xstate';
import { seededRandom } from '../../dist/testing/index.js';
import {
  defineKind,
  entities,
  LocalCluster,
  limit,
  postgresStore,
  reply,
  sequence,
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

/** The jobs that wait while one runs. */
const QUEUED = 2;

/** Each job runs until the function that it adds to `running` is called. */
function jobKind(running) {
  const options = { limit: limit('jobs', { concurrency: 1 }), timeoutMs: 600_000 };
  const machine = sequence()
    .step('run', () => new Promise((finish) => running.push(finish)), options)
    .done();
  // The tiny `idleMs` makes a waiting job leave memory and be loaded again, as in a long queue,
  // although the clock is stopped.
  return defineKind({ name: 'jobs', machine, forgetAfterMs: 86_400_000, idleMs: Number.MIN_VALUE });
}

/**
 * Starts a node, and stops its clock. Each function in `loads` is called with the index of its
 * repetition.
 */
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
  const running = [];
  const jobs = entities(cluster, jobKind(running));
  await Promise.all([orders.started, accounts.started, jobs.started]);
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
      /**
       * Creates one job, and then finishes the oldest. The two never overlap, so that the counts
       * are the same in every run.
       */
      async 'queued job'(index) {
        await jobs.create(`j-${1_000 + index}`, { to: 'ada' }, { wait: false });
        // The first jobs also wait for the pool to open further connections.
        const quietMs = index <= 2 * QUEUED ? 500 : 2;
        await meter.whenQuiet(quietMs);
        assert.equal(running.length, 1);
        if (index > QUEUED) running.pop()();
        await meter.whenQuiet(quietMs);
      },
    },
    async stop() {
      for (let left = QUEUED; left >= 0; left -= 1) {
        running.pop()?.();
        await meter.whenQuiet();
      }
      meter.resumeClock();
      return cluster.stop();
    },
  };
}
