// Single asks and whole workflows of today's build, beside those of a release.
import { pathToFileURL } from 'node:url';
import pg from 'pg';
import {
  buildRelease,
  RELEASES,
  releaseFolder,
  releaseProblem,
} from '../../campaigns/support/release.mjs';
import { judged } from '../durable/goals.mjs';
import { measureRates, ratioOf } from '../durable/rates.mjs';
import { onServer } from '../durable/server.mjs';

/** The releases that have `defineKind` and `step`. */
export const COMPARABLE = RELEASES.slice(RELEASES.indexOf('1e0283a1'));

const LOADS = [
  { what: 'an ask', file: '../durable/chartmesh.mjs', callers: [1] },
  { what: 'a workflow', file: 'chartmesh.mjs', callers: [1, 100] },
];

/** Returns a goal for each load: today's build is no slower than the release. */
export async function besideRelease(release, { rounds, ms }) {
  const problem = releaseProblem(release);
  if (problem !== null) {
    console.log(`release: skipped: ${problem}`);
    return [];
  }
  buildRelease(release);
  const goals = [];
  for (const { what, file, callers } of LOADS) {
    const rows = await onServer(async (server) => {
      const programs = await bothOn(server, release, new URL(file, import.meta.url));
      return measureRates({ server, programs, callers, rounds, ms });
    });
    console.table(rows, ['callers', 'program', 'perSecond', 'p50Ms', 'cpuUs']);
    for (const count of callers) {
      const ratio = ratioOf(rows, 'perSecond', count, release, 'today');
      goals.push(judged(`time of ${what}, ${count} callers / ${release}`, ratio, { atMost: 1 }));
    }
  }
  return goals;
}

/** The release gets its own database, since the two nodes would otherwise form one cluster. */
async function bothOn({ options: postgres }, release, file) {
  const client = new pg.Client(postgres);
  await client.connect();
  await client.query('create database released').finally(() => client.end());
  const dist = pathToFileURL(`${releaseFolder(release)}/dist/`);
  return [
    { name: 'today', file, options: { postgres } },
    {
      name: release,
      file,
      options: { postgres: { ...postgres, database: 'released' } },
      before: ['env', `BENCH_DIST=${dist}`],
    },
  ];
}
