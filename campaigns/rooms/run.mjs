// Rooms with `handOver` take requests through a scale-up, a rolling restart and `kill -9`:
//   node campaigns/rooms/run.mjs [--record]
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster } from '../../dist/index.js';
import { Client, meshTransport, message } from '../../dist/sharding/index.js';
import { atLeast, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { delayRows } from './delays.mjs';
import { failedOf, Load, notesOn, waitOf } from './load.mjs';
import { SHARDS } from './machine.mjs';
import { reaches, withService } from './service.mjs';

const KEYS = Array.from({ length: 100 }, (_, at) => `room-${at}`);
/** The load runs this long before and after the kill. */
const STEADY_MS = 1_500;

readOptions({ record: flag });

await withService('rooms', async ({ nodes, start }) => {
  const client = new Client({ transport: meshTransport(Cluster), numShards: SHARDS });
  const request = (key, type, data) => client.key(key).request(message(type), data);
  const readAll = () =>
    Promise.all(KEYS.map(async (key) => ({ key, ...(await request(key, 'read', {})) })));
  const load = new Load(KEYS, (key, number) => request(key, 'append', { number }));
  const wrongOf = (rooms) => rooms.filter(({ key, log }) => !load.matches(key, log));

  await Promise.all(['a', 'b'].map(start));
  await readAll();
  const deploy = await load.during(async () => {
    for (const name of ['c', 'd']) await start(name);
    for (const old of [...nodes]) {
      await old.leave();
      await start(old.name);
    }
  });
  const delays = await delayRows(nodes, KEYS);
  const deployed = await readAll();
  const deployRows = [
    atLeast('moves of rooms', KEYS.length, load.moves),
    exactly(
      'deploy: rooms with a lost, duplicated or reordered event',
      0,
      wrongOf(deployed).length,
    ),
    exactly('deploy: failed requests', 0, failedOf(deploy).length),
    ...delays,
    unjudged('deploy: requests', deploy.length),
    unjudged('deploy: p99 of requests', waitOf(deploy, 0.99), 'ms'),
    unjudged('deploy: slowest request', waitOf(deploy, 1), 'ms'),
  ];

  const victim = nodes.find(({ process }) => process.pid === deployed[0].pid);
  const lostKeys = deployed.filter(({ pid }) => pid === victim.process.pid).map(({ key }) => key);
  const isLost = ({ key }) => lostKeys.includes(key);
  const isKept = (each) => !isLost(each);
  const crash = await load.during(async () => {
    await pause(STEADY_MS);
    await victim.end();
    await reaches(() => !Cluster.isNodeConnected(victim.id));
    await pause(STEADY_MS);
  });
  const recovered = await readAll();
  const isAfresh = ({ key, log, pid }) => {
    const since = crash.filter((call) => call.key === key && call.pid === pid);
    return log.join() === since.map(({ number }) => number).join();
  };
  const failedElsewhere = failedOf(crash).filter(isKept);

  report({
    name: 'rooms',
    title: 'Rooms take requests through a scale-up, a rolling restart and kill -9',
    seeds: null,
    rows: [
      ...deployRows,
      exactly(
        'kill: rooms of that node that started afresh',
        lostKeys.length,
        recovered.filter(isLost).filter(isAfresh).length,
      ),
      exactly('kill: other rooms that lost state', 0, wrongOf(recovered.filter(isKept)).length),
      exactly('kill: failed requests to other rooms', 0, failedElsewhere.length),
      unjudged('kill: failed requests to that node', failedOf(crash).filter(isLost).length),
    ],
    notes: notesOn([...failedOf(deploy), ...failedElsewhere]),
  });
});
