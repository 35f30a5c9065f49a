// Asks to entities that are awake, on a store in memory. The targets:
//   reply   answers with `reply`, so state and answer share one record
//   action  answers in a plain action, which runs after the record: the answer needs a second one
import { setTimeout as wait } from 'node:timers/promises';
import { assign, setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../dist/durable/index.js';
import { reply } from '../../dist/index.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { duel } from './duel.mjs';

/** More than the asks in flight, so that each event has a record of its own. */
const KEYS = Array.from({ length: 512 }, (_, index) => `order-${index}`);

function machineOf(target, hit) {
  const answerTo = ({ event }) => {
    hit();
    return event.value;
  };
  const send = (args) => {
    const answer = answerTo(args);
    args.event.replyTo?.send(answer);
  };
  const actions = {
    add: assign({ asks: ({ context }) => context.asks + 1 }),
    answer: target === 'reply' ? reply(answerTo) : send,
  };
  return setup({ actions }).createMachine({
    context: { asks: 0 },
    on: { ask: { actions: ['add', 'answer'] } },
  });
}

async function startNode(nodeName, options) {
  const ports = { ...systemPorts(), allowPortZero: true };
  const cluster = new LocalCluster(ports);
  await cluster.start({ nodeName, host: '127.0.0.1', port: 0, ...options });
  return cluster;
}

await duel({
  async serve({ target }, hit) {
    const cluster = await startNode('server', { store: memoryStore() });
    const machine = machineOf(target, hit);
    const orders = entities(cluster, defineKind({ name: 'orders', machine }));
    await Promise.all(KEYS.map((key) => orders.create(key)));
    return cluster.getLocalNodeId();
  },

  async connect(id) {
    // The store is in the memory of the other process, so this node needs a seed.
    const cluster = await startNode('client', { seeds: [id] });
    while (!cluster.isNodeConnected(id)) await wait(5);
    const orders = entities(cluster, { name: 'orders' });
    const refs = KEYS.map((key) => orders.get(key));
    let asked = 0;
    return {
      ask(value) {
        asked += 1;
        return refs[asked % KEYS.length].ask({ type: 'ask', value });
      },
    };
  },
});
