// One process of the application that defaults.mjs deploys. It sets only its secret and its store.
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'chartmesh';
import { defineKind, entities, postgresStore } from 'chartmesh/durable';
import { sequence } from 'chartmesh/machine';
import { rooms } from 'chartmesh/rooms';
import { assign, createMachine } from 'xstate';

const { DATABASE_URL, CHARTMESH_SECRET, EFFECTS } = process.env;
const WORDS = 5;
const PADDING = 'x'.repeat(10_000);

const record = (effect, id) => appendFileSync(EFFECTS, `${effect} ${id}\n`);
/** One in 50 calls, streams and jobs takes nearly the default timeout of a call. */
const durationMs = (id, turn) => (id % 50 === turn ? 4_000 : id % 100);

const tally = createMachine({
  context: { ids: [] },
  on: {
    add: {
      actions: [
        assign({ ids: ({ context, event }) => [...context.ids, event.id] }),
        ({ event }) => event.replyTo.send(true),
      ],
    },
    read: { actions: ({ context, event }) => event.replyTo.send(context.ids) },
  },
});
const send = async ({ input, signal }) => {
  record('job', input.id);
  await sleep(durationMs(input.id, 0), undefined, { signal });
};
const archive = ({ input }) => record('archive', input.id);
const mail = sequence().step('send', send).step('archive', archive).done();
const mails = entities(Cluster, defineKind({ name: 'mails', machine: mail }));
const inbox = createMachine({
  on: { note: { actions: ({ event }) => record(event.effect, event.id) } },
});
const tables = rooms(Cluster, { name: 'tables', machine: tally });

await Cluster.start({ store: postgresStore(DATABASE_URL), clusterSecret: CHARTMESH_SECRET });
Cluster.actors.behaviors.register('ledger', tally);
const ledger = await Cluster.actors.singleton('ledger', { handOver: true });
Cluster.actors.behaviors.register('inbox', inbox);
const inboxes = Cluster.actors.group('inboxes');
await inboxes.join(await Cluster.actors.spawn('inbox'));
await Cluster.actors.serve('shop', {
  async charge(id) {
    record('call', id);
    await sleep(durationMs(id, 10));
  },
  async *describe(id) {
    for (let word = 0; word < WORDS; word += 1) yield await sleep(durationMs(id, 20) / WORDS, word);
  },
  hang: () => new Promise(() => {}),
});
const shop = Cluster.actors.service('shop');
await Promise.all([mails.started, tables.list()]);

/** The nodes that are not known to stop. A message to another one may become a dead letter. */
let available = new Set();
Cluster.availableNodes$.subscribe((nodes) => {
  available = new Set([Cluster.getLocalNodeId(), ...nodes.map(({ id }) => id)]);
});

const routes = {
  open: (room) => tables.create(room).then(() => true),
  async order(room, text) {
    const id = Number(text);
    const read = async () => {
      let words = 0;
      for await (const _ of shop.stream('describe', id)) words += 1;
      if (words === WORDS) record('stream', id);
    };
    await Promise.all([shop.ask('charge', id), read()]);
    const open = inboxes.members.filter(({ nodeId }) => available.has(nodeId));
    open[id % open.length].send({ type: 'note', effect: 'message', id });
    await tables.get(room).ask({ type: 'add', id });
    await ledger.ask({ type: 'add', id });
    await mails.create(`mail-${id}`, { id });
    return true;
  },
  hang(node) {
    shop.ask('hang', null, { node: decodeURIComponent(node), timeoutMs: 60_000 }).catch(() => {});
    return true;
  },
  /** Sends more than a socket takes at once, so that some messages still wait in this process. */
  burst(node, first, count) {
    const receiver = inboxes.members.find(({ nodeId }) => nodeId === decodeURIComponent(node));
    for (let n = 0; n < Number(count); n += 1)
      receiver.send({ type: 'note', effect: 'burst', id: Number(first) + n, text: PADDING });
    return true;
  },
  room: (room) => tables.get(room).ask({ type: 'read' }),
  singleton: () => ledger.ask({ type: 'read' }),
  finished: () => mails.count({ status: 'done' }),
};
const server = createServer(async (request, response) => {
  const [, route, ...args] = request.url.split('/');
  try {
    response.end(JSON.stringify(await routes[route](...args)));
  } catch (error) {
    response.writeHead(500).end(String(error));
  }
}).listen(0, '127.0.0.1', () => {
  process.send({ port: server.address().port, id: Cluster.getLocalNodeId() });
});
