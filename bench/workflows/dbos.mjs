// Orders as workflows of DBOS, which stores the output of each step.
import pg from 'pg';
import { STEPS, serveOrders, work } from './orders.mjs';

serveOrders(async (_, { postgres, connections, importer }) => {
  const { load } = await import(importer);
  const { DBOS } = await load('@dbos-inc/dbos-sdk');
  const order = DBOS.registerWorkflow(
    async () => {
      let done = 0;
      for (const name of STEPS) done = await DBOS.runStep(() => work(done), { name });
      return done;
    },
    { name: 'order' },
  );
  DBOS.setConfig({
    name: 'bench',
    systemDatabasePool: new pg.Pool({ ...postgres, max: connections }),
    logLevel: 'error',
    runAdminServer: false,
    enableOTLP: false,
  });
  await DBOS.launch();
  return async (key, input) =>
    (await DBOS.startWorkflow(order, { workflowID: key })(input)).getResult();
});
