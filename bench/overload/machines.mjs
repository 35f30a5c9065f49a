// An actor, a room and entities for the benchmark of overload, asked directly or through a service.
import pg from 'pg';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { reply } from '../../dist/machine.js';
import { rooms } from '../../dist/rooms/index.js';
import { start } from './chartmesh.mjs';
import { METHODS } from './methods.mjs';

export { isRefusal } from './chartmesh.mjs';

const NAME = 'workers';
/** Above one, so that the node has work while an entity waits for its commit. */
const CONCURRENCY = 4;

let longestWaitMs = 0;

/** The longest time between a call and the start of its event in this process. */
export const longestWait = () => longestWaitMs;

function work({ event }) {
  longestWaitMs = Math.max(longestWaitMs, Date.now() - event.sentAt);
  return { usedMs: METHODS.synchronous.run() };
}

const machine = createMachine({
  context: { usedMs: 0 },
  on: { work: { actions: [assign(work), reply(({ context }) => context.usedMs)] } },
});

const keysOf = (length) => Array.from({ length }, (_, index) => `key-${index}`);

/** `host` creates the machines on a node, and `refs` finds them from any node. */
const keyed = (keys, serve, find) => ({
  async host(cluster) {
    const served = serve(cluster);
    await Promise.all(keys.map((key) => served.create(key)));
    return keys.map((key) => served.get(key));
  },
  refs(cluster) {
    const found = find(cluster, { name: NAME });
    return keys.map((key) => found.get(key));
  },
});
const serveEntities = (cluster) => entities(cluster, defineKind({ name: NAME, machine }));

const TARGETS = {
  actor: {
    async host({ actors }) {
      actors.behaviors.register(NAME, machine);
      const ref = await actors.spawn(NAME);
      await actors.group(NAME).join(ref);
      return [ref];
    },
    refs: ({ actors }) => [actors.group(NAME)],
  },
  room: keyed(keysOf(1), (cluster) => rooms(cluster, { name: NAME, machine }), rooms),
  'one entity': keyed(keysOf(1), serveEntities, entities),
  '200 entities': keyed(keysOf(200), serveEntities, entities),
};

/** Returns a function that asks each of the machines in turn. */
function askerOf(refs, options) {
  let count = 0;
  return (sentAt) => refs[count++ % refs.length].ask({ type: 'work', sentAt }, options);
}

/** The first replica hosts the machines. With `front`, the last replica serves the service. */
export async function startReplica({ name, ports, replicas, options }) {
  const { target, front, postgres, schema } = options;
  const index = replicas.indexOf(name);
  const config =
    index === 0 && postgres ? { store: postgresStore(new pg.Pool(postgres), { schema }) } : {};
  const cluster = await start(name, ports, replicas.slice(0, index), config);
  const refs = await TARGETS[target][index === 0 ? 'host' : 'refs'](cluster);
  if (front && name === replicas.at(-1)) {
    await cluster.actors.serve('front', { work: askerOf(refs) }, { concurrency: CONCURRENCY });
  }
}

export async function startCaller({ name, ports, replicas, options }, timeoutMs) {
  const cluster = await start(name, ports, replicas);
  if (!options.front) {
    const ask = askerOf(TARGETS[options.target].refs(cluster), { timeoutMs });
    return () => ask(Date.now());
  }
  const service = cluster.actors.service('front', { timeoutMs });
  await service.waitFor('work');
  return () => service.ask('work', Date.now());
}
