// Two chartmesh nodes. The receiver is a plain handler, a `fromTransition` actor, a state machine,
// or one that changes its state and context with each event. With `asked: 'bytes'`, a plain handler
// gets the data of keyed requests; with `asked: 'request'`, also the rest of a keyed request.
// The target `method` is a method of a service, which returns a promise with `isAsync`.
// `parts` names the build, if it is not today's.
import { setImmediate as turn, setTimeout as wait } from 'node:timers/promises';
import { assign, fromTransition, setup } from 'xstate';
import { decode, encode } from '../support/payload.mjs';
import { duel } from './duel.mjs';

const SECRET = 'a benchmark secret of 32 bytes!!';
const BUSY_BYTES = 1_048_576;
/**
 * Raised limits: the largest payload exceeds the default message size, and 256 such payloads exceed
 * the default size of the send queue.
 */
const LIMITS = { maxMessageBytes: 2_097_152, maxDataQueueBytes: 536_870_912 };
const KEYS = Array.from({ length: 1_000 }, (_, index) => `user-${index}`);

function behaviors(hit) {
  const answer = (event) => {
    hit();
    event.replyTo?.send(event.value);
  };
  return {
    handler: (message) => {
      hit();
      return message;
    },
    transition: fromTransition((state, event) => {
      answer(event);
      return state;
    }, 0),
    request: ([, , , , data]) => {
      hit();
      return data;
    },
    machine: setup({ actions: { answer: ({ event }) => answer(event) } }).createMachine({
      initial: 'on',
      states: { on: { on: { ask: { actions: 'answer' } } } },
    }),
    changing: setup({
      actions: {
        add: assign({ asks: ({ context }) => context.asks + 1 }),
        answer: ({ event }) => answer(event),
      },
    }).createMachine({
      context: { asks: 0 },
      initial: 'odd',
      states: {
        odd: { on: { ask: { target: 'even', actions: ['add', 'answer'] } } },
        even: { on: { ask: { target: 'odd', actions: ['add', 'answer'] } } },
      },
    }),
  };
}

async function startNode(nodeName, options, seeds) {
  const { LocalCluster, systemPorts } = await import(options.parts ?? '../../dist/parts.js');
  const ports = { ...systemPorts(), allowPortZero: true };
  const cluster = new LocalCluster(ports);
  await cluster.start({
    ...{ nodeName, host: '127.0.0.1', port: 0, seeds, limits: LIMITS },
    ...(options.secret ? { clusterSecret: SECRET } : {}),
    ...(options.collectGarbage ? { collectGarbage: true } : {}),
    ...(options.tls ? { tls: options.tls } : {}),
  });
  return { cluster, actors: ports.actors };
}

await duel({
  async serve(options, hit) {
    const { cluster, actors } = await startNode('server', options, []);
    for (const [name, logic] of Object.entries(behaviors(hit))) {
      actors.behaviors.register(name, logic);
    }
    const { handler } = behaviors(hit);
    if (options.target === 'method')
      await cluster.actors.serve('echo', {
        ask: options.isAsync ? async (input) => handler(input) : handler,
      });
    return cluster.getLocalNodeId();
  },

  async connect(id, options) {
    const { cluster, actors } = await startNode('client', options, [id]);
    while (!cluster.isNodeConnected(id)) await wait(5);
    if (options.target === 'method') {
      const echo = cluster.actors.service('echo');
      await echo.waitFor('ask');
      return { ask: (value) => echo.ask('ask', value) };
    }
    const ref = await actors.spawn(options.target, { on: id });
    const event =
      options.target === 'handler' ? (value) => value : (value) => ({ type: 'ask', value });
    let asked = 0;
    const asks = {
      /** The smallest keyed request: shard, type, key, remaining time and data. */
      request: async (value) => {
        asked += 1;
        const key = KEYS[asked % KEYS.length];
        return decode(await ref.ask([asked % 64, 'echo', key, 5_000, encode(value)]), value);
      },
      bytes: async (value) => decode(await ref.ask(encode(value)), value),
      value: (value) => ref.ask(event(value)),
    };
    return {
      ask: asks[options.asked ?? 'value'],
      send: (value) => ref.send(event(value)),
      pressure: async () => {
        // Messages are sent at the end of the tick. The raw baseline does not count them as queued
        // before that, so wait for it here too.
        if (ref.queuedBytes > BUSY_BYTES) await turn();
        while (ref.queuedBytes > BUSY_BYTES) await wait(1);
      },
    };
  },
});
