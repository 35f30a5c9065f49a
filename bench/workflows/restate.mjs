// Orders as workflows of Restate, which stores the output of each step. By default its server syncs
// its log to the disk, and keeps the journal and the result for a day.
import { loadSdk, startRestate, untilDone } from '../support/restate-server.mjs';
import { measureServer, STEPS, serveOrders, work } from './orders.mjs';

serveOrders(async (_, { importer, folder, partitions }) => {
  const restate = await loadSdk(importer);
  const orders = restate.workflow({
    name: 'orders',
    handlers: {
      async run(ctx) {
        let done = 0;
        for (const name of STEPS) done = await ctx.run(name, () => work(done));
        return done;
      },
    },
  });
  const probe = restate.service({ name: 'probe', handlers: { ready: async () => true } });
  const settings = {
    RESTATE_DEFAULT_NUM_PARTITIONS: String(partitions),
    // The other programs record no metrics either.
    RESTATE_DISABLE_PROMETHEUS: 'true',
  };
  const server = await startRestate({ importer, folder, services: [orders, probe], settings });
  await untilDone(() => server.call('/probe/ready', {}));
  measureServer(server.pid);
  // One request starts the workflow and awaits its result. The SDK's client would need two.
  return (key, input) => server.call(`/orders/${key}/run`, input);
});
