// Counts the sequential round trips to PostgreSQL that each path takes, beside DBOS. Unlike a time,
// this count says what a path costs when the database is far away.
//   node bench/round-trips/run.mjs [--rounds 5]

import { CountingProxy } from '../../harness/counting-proxy.mjs';
import { readOptions, whole } from '../../harness/options.mjs';
import { installed } from '../durable/rivals.mjs';
import { onServer } from '../durable/server.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { median } from '../support/rounds.mjs';
import { RIVALS } from '../workflows/rivals.mjs';
import { startChartmesh } from './chartmesh.mjs';
import { startDbos } from './dbos.mjs';

const { rounds } = readOptions({ rounds: whole(5, { max: 100 }) });

const programs = [
  startChartmesh,
  ...installed('workflows', RIVALS, ['DBOS']).map(
    ({ options }) =>
      (proxy) =>
        startDbos(proxy, options.importer),
  ),
];
const rows = await onServer(async (server) => {
  const found = [];
  for (const start of programs) {
    const proxy = await CountingProxy.start(server);
    const { paths, stop } = await start(proxy);
    for (const path of paths) found.push(await count(proxy, path));
    await stop();
    proxy.stop();
  }
  return found;
});
console.table(rows);
const withGoals = rows.filter(({ goal }) => goal !== undefined);
showGoals(
  withGoals.map(({ path, trips, goal }) =>
    judged(path, { measured: trips }, { atMost: goal, isCount: true }),
  ),
);

/**
 * Counts the sequential round trips of one path. `prepare` gets a new key, and is not counted.
 * `run` gets its result. The count ends when `run` resolves, unless it resolves to a `depth` of its
 * own. `requests` also includes the requests that are sent after that.
 */
async function count(proxy, { name, goal, prepare = (key) => key, run }) {
  const [depths, requests] = [[], []];
  for (let round = 0; round < rounds; round += 1) {
    const prepared = await prepare(`${name} ${round}`);
    await proxy.settle();
    const own = await run(prepared);
    depths.push(own?.depth ?? proxy.tally.depth);
    requests.push((await proxy.settle()).requests);
  }
  // A poll or a new connection that happens to overlap adds to a single round.
  const range = `${Math.min(...depths)} to ${Math.max(...depths)}`;
  return { path: name, trips: median(depths), range, goal, requests: Math.min(...requests) };
}
