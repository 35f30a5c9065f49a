// One node of the campaign in limits.mjs, written as a user writes it, with default options.
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import pg from 'pg';
import { runCommands } from '../../harness/run-commands.mjs';

let chartmesh;
let machine;

/** `folder` has today's build, or that of a release. */
async function load(url, folder, isShort) {
  const files = ['index', 'machine', 'durable/index'];
  const importing = files.map((file) => import(pathToFileURL(`${folder}/dist/${file}.js`)));
  chartmesh = Object.assign({}, ...(await Promise.all(importing)));
  machine = machineOf(chartmesh, createRequire(`${folder}/`)('xstate'), isShort);
  // The first `fetch` of a process loads its HTTP client, and would arrive much later than others.
  await (await fetch(url)).text();
}

function machineOf({ limit, step }, { setup }, isShort) {
  const callProvider = step(
    async ({ input: { url }, signal }) => (await fetch(url, { method: 'POST', signal })).text(),
    isShort
      ? { limit: limit('provider', { concurrency: 10 }) }
      : {
          limit: limit('provider', { concurrency: 10, rate: { count: 50, perMs: 1_000 } }),
          group: ({ input }) => input.tenant,
          priority: ({ input }) => input.priority ?? 0,
        },
  );
  return setup({ actors: { callProvider } }).createMachine({
    context: ({ input }) => input,
    initial: 'calling',
    states: {
      calling: {
        invoke: { src: 'callProvider', input: ({ context }) => context, onDone: 'called' },
      },
      called: { type: 'final' },
    },
  });
}

async function start(config, postgres) {
  const { Cluster, defineKind, entities, postgresStore } = chartmesh;
  await Cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
  await entities(Cluster, defineKind({ name: 'jobs', machine })).started;
  return Cluster.getLocalNodeId();
}

runCommands({ load, start });
