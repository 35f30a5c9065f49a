// A worker whose jobs have one step that blocks the event loop for 50 ms. It serves `/readyz`.
// Arguments: a folder, the node's port, and its seeds.
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { Cluster, healthHandler } from 'chartmesh';
import { defineKind, entities, sqliteStore } from 'chartmesh/durable';
import { sequence } from 'chartmesh/machine';

const STEP_MS = 50;

const [folder, port, ...seeds] = process.argv.slice(2);
const say = (line) => writeSync(1, `${line}\n`);

const machine = sequence()
  .step('render', async ({ input }) => {
    say(`ran ${input.id}`);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STEP_MS);
  })
  .done();

Cluster.nodeDown$.subscribe(() => say('down'));
await Cluster.start({
  store: sqliteStore(join(folder, 'jobs.db')),
  port: Number(port),
  seeds,
  waitForNodes: 2,
});
const reports = entities(Cluster, defineKind({ name: 'reports', machine }));
await reports.started;

const health = healthHandler(Cluster);
const server = createServer(async (request, response) => {
  const count = Number(/^\/create\/(\d+)$/.exec(request.url)?.[1]);
  if (!count) return health(request, response);
  const ids = Array.from({ length: count }, (_, id) => id);
  const outcomes = await Promise.allSettled(ids.map((id) => reports.create(`r-${id}`, { id })));
  response.end(`${outcomes.filter(({ status }) => status === 'fulfilled').length} created`);
}).listen(0, '127.0.0.1');
await once(server, 'listening');
say(`listening ${server.address().port}`);
