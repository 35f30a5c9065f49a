// A worker of the soak. It runs the jobs and the rooms, and serves both to pages.
import { assign, createMachine } from 'xstate';
import { entities } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';
import { trackPresence } from '../../dist/machine.js';
import { rooms } from '../../dist/rooms/index.js';
import { expose, web } from '../../dist/web/index.js';
import { defineKinds, RETENTION_MS } from './jobs.mjs';
import { runNode } from './node.mjs';

const NOTE = 'insert into audit (type, number, state) values ($1, $2, $3)';
const allow = () => true;

const table = createMachine({
  context: { clicks: 0, online: [] },
  initial: 'idle',
  on: {
    presence: { actions: trackPresence() },
    click: { target: '.playing', actions: assign({ clicks: ({ context }) => context.clicks + 1 }) },
    finish: '.over',
  },
  states: { idle: {}, playing: { after: { 1500: 'idle' } }, over: { type: 'final' } },
});

async function noteEndings(entries, transaction) {
  for (const { key, to, event, context } of entries) {
    // Only the jobs that the soak creates have numeric keys. Their children have generated keys.
    const isEnding = /^\d+$/.test(key) && context.end && event.type !== 'chartmesh.forget';
    if (isEnding) await transaction.query(NOTE, ['ending', key, to]);
  }
}

runNode(async ({ pool }) => {
  const { jobs, scheduled } = defineKinds(async (type, number) => {
    await pool.query(NOTE, [type, number, null]);
  });
  const kinds = {};
  for (const kind of jobs) {
    const served = entities(Cluster, kind);
    served.feed('audit', noteEndings, { batch: 50 });
    kinds[kind.name] = expose(served, {
      read: allow,
      view: () => ({}),
      ...(kind.name !== 'bundles' && { progress: { call: ({ progress }) => progress } }),
    });
    await served.started;
  }
  await entities(Cluster, scheduled).started;

  const tables = rooms(Cluster, {
    name: 'tables',
    machine: table,
    forgetAfterMs: RETENTION_MS / 2,
  });
  kinds.tables = expose(tables, {
    create: { schema: null, allow, input: () => undefined },
    read: allow,
    present: allow,
    send: allow,
    events: { click: null },
    view: ({ context }) => context,
  });
  return web({ caller: ({ headers }) => ({ id: headers.get('x-user') }), kinds });
});
