// The loads of the benchmark of instructions. `start` resolves to a function that does one unit of
// work. A round has `batches` batches, each of which does `size` units at once.
import assert from 'node:assert/strict';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, load, reply, sequence } from '../support/build.mjs';

const { memoryStore } = await load('durable/index.js');
const { rooms } = await load('rooms/index.js');
const { createTestCluster } = await load('testing/index.js');

const counter = createMachine({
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

async function startNode(nodeName, seeds = []) {
  const cluster = createTestCluster();
  await cluster.start({ nodeName, host: '127.0.0.1', port: 0, seeds });
  return cluster;
}

/** Both nodes are in this process, so the count includes the caller and the receiver. */
async function startPair(prepare) {
  const host = await startNode('host');
  await prepare(host);
  return [host, await startNode('caller', [host.getLocalNodeId()])];
}

async function serve(machine) {
  const kind = defineKind({ name: 'kind', machine });
  const served = entities(await startNode('worker'), kind, { store: memoryStore() });
  await served.started;
  return served;
}

let serial = 0;
const nextKey = () => `key-${serial++}`;

export const LOADS = {
  ask: {
    size: 100,
    batches: 30,
    async start() {
      const [host, caller] = await startPair(({ actors }) =>
        actors.behaviors.register('echo', (message) => message),
      );
      const echo = await caller.actors.spawn('echo', { on: host.getLocalNodeId() });
      return async (index) => assert.equal(await echo.ask(index), index);
    },
  },
  room: {
    size: 100,
    batches: 5,
    async start() {
      const [, caller] = await startPair((host) =>
        rooms(host, { name: 'counters', machine: counter }).create('a'),
      );
      const room = rooms(caller, { name: 'counters' }).get('a');
      return async () => assert.ok((await room.ask({ type: 'add' })) > 0);
    },
  },
  event: {
    size: 100,
    batches: 5,
    async start() {
      const entity = await (await serve(counter)).create('a');
      return async () => assert.ok((await entity.ask({ type: 'add' })) > 0);
    },
  },
  job: {
    size: 20,
    batches: 2,
    async start() {
      const jobs = await serve(
        sequence()
          .step('run', () => 1)
          .done(),
      );
      return async () => (await jobs.create(nextKey(), {})).result();
    },
  },
  creation: {
    size: 200,
    batches: 1,
    async start() {
      const counters = await serve(counter);
      return () => counters.create(nextKey());
    },
  },
};
