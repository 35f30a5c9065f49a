// The workflow of three steps in DBOS, which stores the output of each step.
import pg from 'pg';

export async function startDbos(proxy, importer) {
  const { load } = await import(importer);
  const { DBOS } = await load('@dbos-inc/dbos-sdk');
  const order = DBOS.registerWorkflow(
    async () => {
      for (const name of 'abc') await DBOS.runStep(async () => 1, { name });
    },
    { name: 'order' },
  );
  const pool = new pg.Pool({ ...proxy.options, idleTimeoutMillis: 0 });
  DBOS.setConfig({
    name: 'bench',
    systemDatabasePool: pool,
    logLevel: 'error',
    runAdminServer: false,
    enableOTLP: false,
  });
  await DBOS.launch();
  const run = async (key) => (await DBOS.startWorkflow(order, { workflowID: key })()).getResult();
  return {
    paths: [{ name: 'workflow of three steps, DBOS', run }],
    stop: () => DBOS.shutdown().then(() => pool.ending || pool.end()),
  };
}
