// Counts the store's calls of three simulated nodes. The counts are the same in every run.
import { load } from '../support/build.mjs';
import { kindsOf, runJob, serve } from './application.mjs';

/**
 * Calls that are not counted during a deploy. Lease renewals depend only on the time, and stores
 * batch the reads and writes of records.
 */
const NOT_IN_A_DEPLOY = ['renew', 'read', 'write'];

/** The calls while one node stops, while it joins again, and optionally in an idle minute. */
export async function countStoreCalls(count, { withIdle = false } = {}) {
  const { createSimulation } = await load('testing/index.js');
  const kinds = kindsOf(count);
  const served = {};
  const sim = createSimulation({
    nodes: 3,
    seed: 1,
    maxTraceLines: 1,
    store: { latencyMs: { min: 1, max: 1 } },
    onStart: ({ name, cluster }) => {
      served[name] = serve(cluster, kinds);
    },
  });
  let calls = [];
  const open = sim.store.open.bind(sim.store);
  sim.store.open = async (...args) => watched(await open(...args), (name) => calls.push(name));
  const during = async (work, omitted = []) => {
    calls = [];
    await work();
    const byName = {};
    for (const name of calls.filter((each) => !omitted.includes(each)).sort())
      byName[name] = (byName[name] ?? 0) + 1;
    return { total: Object.values(byName).reduce((sum, each) => sum + each), byName };
  };

  sim.start();
  await sim.settle(Promise.all(Object.values(served)));
  await sim.advance(20_000);
  const stop = await during(() => sim.settle(sim.node('n3').cluster.stop()), NOT_IN_A_DEPLOY);
  sim.kill('n3');
  const join = await during(async () => {
    sim.start('n3');
    await sim.settle(served.n3);
    await sim.advance(6_000);
  }, NOT_IN_A_DEPLOY);
  if (withIdle) await sim.advance(10_000);
  const idle = withIdle && (await during(() => sim.advance(60_000)));
  await sim.settle(Promise.all((await served.n3).map((handle) => runJob(handle, 'last'))));
  sim.dispose();
  return { stop, join, idle };
}

function watched(session, called) {
  return new Proxy(session, {
    get(_, name) {
      if (typeof session[name] !== 'function') return session[name];
      return (...args) => {
        called(name);
        return session[name](...args);
      };
    },
  });
}
