// Serves notes, and sends its URL to its parent. Arguments: count, node port.
import { createServer } from 'node:http';
import { Cluster } from 'chartmesh';
import { defineKind, entities, memoryStore } from 'chartmesh/durable';
import { expose, toNode, web } from 'chartmesh/web';
import { createMachine } from 'xstate';

const [count, port] = process.argv.slice(2).map(Number);
await Cluster.start({ nodeName: 'a', host: '127.0.0.1', port, store: memoryStore() });
const machine = createMachine({ context: ({ input }) => input });
const notes = entities(Cluster, defineKind({ name: 'notes', machine }));
// The euro sign makes each character take two bytes.
const text = `€${'a'.repeat(60_000)}`;
for (let n = 0; n < count; n += 1) await notes.create(`n${n}`, { text });
const rules = { read: () => true, view: ({ context }) => context };
const kinds = { notes: expose(notes, rules) };
// On a busy machine no stream may end early, and so free its memory.
const limits = { streamMs: 600_000, askMs: 300_000 };
const api = web({ caller: () => ({ id: 'ann' }), onError: () => {}, kinds, limits });
const server = createServer(toNode(api)).listen(0, '127.0.0.1', () => {
  process.send(`http://127.0.0.1:${server.address().port}`);
});
process.on('disconnect', () => process.exit());
