// What the callers' process and a replica's process share: they load one build, start its nodes, and
// obey the commands of the campaign.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { freePort } from '../../harness/free-port.mjs';
import { writeNote } from './ledger.mjs';

export const HOST = '127.0.0.1';
/** Another process may take a free port before the node listens on it. */
const PORT_ATTEMPTS = 5;

const manifest = () => join(process.argv[2], 'package.json');

/** Imports an entry point of this process's build, such as '.' or './rooms'. */
export function load(entry) {
  const { exports } = JSON.parse(readFileSync(manifest(), 'utf8'));
  return import(new URL(exports[entry].default, pathToFileURL(manifest())));
}

export function loadXState() {
  return createRequire(manifest())('xstate');
}

/** Starts a node, which notes each `nodeDown` of a peer that has not said goodbye. */
export async function startNode({ config, ledger, database }, options, hasStore) {
  const { createCluster } = await load('.');
  const store = hasStore ? { store: (await load('./durable')).sqliteStore(database) } : {};
  for (let attempt = 1; ; attempt += 1) {
    const cluster = createCluster();
    const address = { host: HOST, port: await freePort() };
    try {
      await cluster.start({ ...config, ...address, ...store, ...options, logger: false });
    } catch (error) {
      if (attempt === PORT_ATTEMPTS) throw error;
      continue;
    }
    cluster.nodeDown$.subscribe(({ reason }) => {
      if (reason !== 'graceful_shutdown') writeNote(ledger, { kind: 'down' });
    });
    return cluster;
  }
}

/** Answers the requests of `Member.ask`. */
export function obey(commands) {
  process.on('disconnect', () => process.exit());
  process.on('message', async ({ number, command, argument }) => {
    try {
      process.send({ number, value: await commands[command](argument) });
    } catch (error) {
      process.send({ number, error: String(error) });
    }
  });
}
