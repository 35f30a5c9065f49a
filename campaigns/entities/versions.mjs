// A deploy raises the version of a machine, and is rolled back. Nodes are killed in the middle:
//   node campaigns/entities/versions.mjs
import { exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { Load } from './load.mjs';
import { NODES, pause, withService } from './service.mjs';

const PATIENCE = { timeoutMs: 30_000 };
/** How long each replaced node runs under load before the next step. */
const STEP_MS = 1_000;
const REPORTS_MS = 10_000;
const NEW = { version: 2 };
const OLD = { version: 1 };
const OLD_WITH_WAY_DOWN = { version: 1, hasWayDown: true };

readOptions({ record: flag });

await withService({}, async ({ nodes, start, orders, customers }) => {
  const [first, second, third] = NODES;
  const replace = async (name, release) => {
    await nodes[name].leave();
    await start(name, release);
    await pause(STEP_MS);
  };

  const load = await Load.start(orders, customers);
  await pause(STEP_MS);
  await replace(first, NEW);
  await replace(second, NEW);
  await nodes[first].end();
  await pause(STEP_MS);
  await start(first, NEW);
  await replace(third, NEW);
  const { acknowledged, failed, problems, counts, notes } = await load.finish();

  const askAll = (keys) =>
    Promise.all(
      keys.map(async (key) => {
        const number = counts.get(key) + 1;
        try {
          const answer = await orders.get(key).ask({ type: 'add', number }, PATIENCE);
          counts.set(key, number);
          return answer === number ? 'right' : `${key}: ${answer} instead of ${number}`;
        } catch (error) {
          return error.reason ?? String(error);
        }
      }),
    );
  const keys = [...counts.keys()];

  // The last nodes of the new release die, and the old release cannot read their records.
  await replace(third, OLD);
  await Promise.all([nodes[first].end(), nodes[second].end()]);
  const refused = await askAll(keys);
  // The answers can arrive before the `entity.halted` events, which come over another channel.
  const reported = new Set();
  const isLast = ({ event }) =>
    event?.type === 'entity.halted' && reported.add(event.entity).size === keys.length;
  await nodes[third].message(isLast, 'report of each order', 0, REPORTS_MS).catch(() => {});

  await start(first, OLD_WITH_WAY_DOWN);
  await replace(third, OLD_WITH_WAY_DOWN);
  const half = await askAll(keys.slice(0, keys.length / 2));
  await nodes[first].end();
  const back = [...half, ...(await askAll(keys))];
  const wrong = back.filter((answer) => answer !== 'right');

  report({
    name: 'entities-versions',
    title: 'A deploy raises the version of entities, and is taken back, with kills in the middle',
    seeds: null,
    rows: [
      exactly('deploy: asks that failed', 0, failed.length),
      exactly('deploy: events lost, doubled or out of order', 0, problems.length),
      exactly(
        'asks that an older release refused to run on newer records',
        keys.length,
        refused.filter((answer) => answer === 'unreadable').length,
      ),
      exactly('orders that it reported', keys.length, reported.size),
      exactly('taken back with a way down: asks without the right answer', 0, wrong.length),
      unjudged('events during the deploy', acknowledged),
    ],
    notes: [...notes, ...new Set(refused), ...wrong.slice(0, 5)],
  });
});
