// The same chart under the XState adapter of Restate.
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { loadSdk, startRestate, untilDone } from '../support/restate-server.mjs';
import { runCommands } from './commands.mjs';
import { Load } from './load.mjs';
import { orderMachine } from './order.mjs';

const created = new Set();
let server;

const load = new Load(async (key, cents) => {
  if (!created.has(key)) await server.call(`/orders/${key}/create`, {});
  created.add(key);
  const event = { type: 'pay', cents };
  return (await server.call(`/orders/${key}/send`, { event })).context.cents;
});

runCommands({
  async start(_, { importer }) {
    // The adapter would load the SDK with its default log level.
    await loadSdk(importer);
    const { load: module } = await import(importer);
    const { xstate } = await module('@restatedev/xstate');
    // The adapter answers with the whole state, so the chart needs no reply.
    const machine = orderMachine(await module('xstate'), () => () => {});
    const folder = fileURLToPath(new URL('restate-data', importer));
    rmSync(folder, { recursive: true, force: true });
    server = await startRestate({ importer, folder, services: [xstate('orders', machine)] });
    await untilDone(() => server.call('/orders/first/create', {}));
    return '';
  },
  run: (callers, ms) => load.run(callers, ms),
});
