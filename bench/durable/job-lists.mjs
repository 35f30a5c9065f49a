// The part of lists.mjs that lists and counts jobs by their status. A node stores one finished and
// one waiting job, and SQL copies these.
import { consoleHandler } from '../../dist/console/index.js';
import { defineKind } from '../../dist/durable/index.js';
import { sequence } from '../../dist/machine.js';

const NOW = Date.now();
const TOMORROW = NOW + 86_400_000;
/** Values of the column `due`: see docs/internals/formats.md. */
const [AT_ONCE, QUEUED] = [1, NOW - 2e14];
const PATIENT = { timeoutMs: 600_000 };

export const jobKind = defineKind({
  name: 'jobs',
  machine: sequence()
    .step('work', ({ input }) => (input.hangs ? new Promise(() => {}) : undefined))
    .done(),
  handOverMs: 1,
});

export async function storeTemplates(jobs) {
  const note = 'x'.repeat(200);
  await (await jobs.create('done', { note }, PATIENT)).result(PATIENT);
  await jobs.create('open', { note, hangs: true }, PATIENT);
}

/**
 * After the finished jobs come 100 running and 100 delayed ones, and a tenth as many queued ones as
 * have finished. In the worst case, the unfinished jobs have the last keys, and the finished ones
 * have a retention deadline, which shares the index of delays.
 */
export function fillJobs(finished, isWorst) {
  const total = finished + 200 + Math.floor(finished / 10);
  const key = isWorst ? 'n' : 'n * cast(61803399 as bigint) % 99999989';
  return [
    `with recursive numbers (n) as (select 1 union all select n + 1 from numbers where n < ${total})
    insert into chartmesh_entity
      (cluster, kind, key, shard, state, since, version, tag, body, status, revision, due)
    select cluster, kind, 'j' || (100000000 + ${key}), n % 256, state, ${NOW - total} + n, version, n,
      body, status, revision,
      case when n <= ${finished} then ${isWorst ? `${TOMORROW} + n` : 'null'}
        when n <= ${finished + 100} then ${AT_ONCE}
        when n <= ${finished + 200} then ${TOMORROW} else ${QUEUED - total} + n end
    from numbers cross join (select * from chartmesh_entity limit 2) e
    where e.key = case when n <= ${finished} then 'done' else 'open' end`,
    "delete from chartmesh_entity where cluster = 'default' and kind = 'jobs' and key = 'open'",
  ];
}

/** Hides due entities from a node, so that it does not start the copies. */
export function withoutDue(store) {
  const override = (object, methods) =>
    new Proxy(object, {
      get: (target, name) => methods[name] ?? target[name]?.bind?.(target) ?? target[name],
    });
  const open = async (...call) => override(await store.open(...call), { due: async () => [] });
  return override(store, { open });
}

/** `time(label, work)` measures one row of the table. */
export async function timeJobs(jobs, finished, time) {
  const calls = {
    list: async (status) => (await jobs.list({ status }, PATIENT)).length,
    count: (status) => jobs.count({ status }, PATIENT),
  };
  const cases = [
    ['list', 'queued', 100],
    ['list', 'running', 100],
    ['list', 'delayed', 100],
    ['count', 'running', 100],
    ['count', 'queued', Math.floor(finished / 10)],
  ];
  for (const [call, status, expected] of cases) {
    await time(`${call}: ${status}`, async () => {
      const found = await calls[call](status);
      if (found !== expected) throw new Error(`${call} has found ${found} ${status} jobs`);
    });
  }
}

export async function consolePage(cluster) {
  const ops = consoleHandler(cluster, { basePath: '/ops', user: () => ({ id: 'ann', may: [] }) });
  const request = new Request('http://localhost/ops/api/machine?machine=entity:jobs');
  const { view } = await (await ops(request)).json();
  if (!view?.queue || !view.page?.rows?.length)
    throw new Error(`the page has failed: ${JSON.stringify(view)}`);
}
