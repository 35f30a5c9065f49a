// An actor, a room and entities for the benchmark of overload.
import pg from 'pg';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, load, postgresStore, reply } from '../support/build.mjs';
import { start } from './chartmesh.mjs';
import { METHODS } from './methods.mjs';

export { isRefusal } from './chartmesh.mjs';

const { rooms } = await load('rooms/index.js');

const NAME = 'workers';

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
      await actors.group(NAME).join(await actors.spawn(NAME));
    },
    refs: ({ actors }) => [actors.group(NAME)],
  },
  room: keyed(keysOf(1), (cluster) => rooms(cluster, { name: NAME, machine }), rooms),
  'one entity': keyed(keysOf(1), serveEntities, entities),
  '200 entities': keyed(keysOf(200), serveEntities, entities),
};

export async function startReplica({ name, ports, options: { target, postgres, schema } }) {
  const config = postgres ? { store: postgresStore(new pg.Pool(postgres), { schema }) } : {};
  await TARGETS[target].host(await start(name, ports, [], config));
}

/** Returns a function that asks each of the machines in turn. */
export async function startCaller({ name, ports, replicas, options }, timeoutMs) {
  const refs = TARGETS[options.target].refs(await start(name, ports, replicas));
  let count = 0;
  return () => refs[count++ % refs.length].ask({ type: 'work', sentAt: Date.now() }, { timeoutMs });
}
