// The programs that entities are compared with. Each answers only when the new sum is on the disk.
import { fileURLToPath } from 'node:url';
import { Packages } from '../../harness/packages.mjs';
import { canGoOffline, OFFLINE } from '../support/offline.mjs';

/** The size of the connection pool for the programs that run one statement for each event. */
export const CONNECTIONS = 16;

/** `loads`: the module that shows whether this Node.js can run the rival. */
const RIVALS = [
  {
    name: 'Effect',
    file: 'effect.mjs',
    packages: ['effect@4.2.1', '@effect/platform-node@4.2.1', '@effect/sql-pg@4.2.1'],
    loads: '@effect/platform-node',
  },
  {
    name: 'Restate',
    file: 'restate.mjs',
    packages: [
      '@restatedev/restate-server@1.8.1',
      '@restatedev/restate-sdk@1.17.2',
      '@restatedev/xstate@0.5.2',
      'xstate@5.33.5',
    ],
    loads: '@restatedev/xstate',
    // Its server asks GitHub for newer releases, also with telemetry off.
    before: OFFLINE,
  },
  {
    name: 'DBOS',
    file: 'dbos.mjs',
    packages: ['@dbos-inc/dbos-sdk@5.3.0'],
    loads: '@dbos-inc/dbos-sdk',
  },
];

export const RIVAL_NAMES = RIVALS.map(({ name }) => name);
export const COMPARED = ['upsert', 'batch', ...RIVAL_NAMES];

/** Installs the named programs, and says which ones this machine cannot run. */
export function programsOf(names, server) {
  const postgres = server.options;
  const programs = [
    { name: 'chartmesh', file: 'chartmesh.mjs' },
    { name: 'upsert', file: 'upsert.mjs' },
    { name: 'batch', file: 'bare.mjs' },
    ...installed('durable', RIVALS, names),
  ];
  const shared = { postgres, connections: CONNECTIONS };
  return programs
    .filter(({ name }) => name === 'chartmesh' || names.includes(name))
    .map((program) => ({ ...program, options: { ...shared, ...program.options } }));
}

/** Installs the rivals of a benchmark in a folder of its own, and returns the named ones. */
export function installed(benchmark, known, names = known.map(({ name }) => name)) {
  const rivals = known.filter(({ name }) => names.includes(name));
  if (rivals.length === 0) return [];
  const folder = new URL(`../../.tmp/rivals/${benchmark}`, import.meta.url);
  const packages = new Packages(fileURLToPath(folder));
  const all = known.flatMap((rival) => rival.packages);
  const missing = packages.has(...all) ? null : packages.install(...all);
  return rivals.flatMap(({ packages: _, loads, ...rival }) => {
    const problem = missing ?? packages.problemOf(loads);
    if (problem !== null) return skipped(rival.name, problem);
    if (rival.before === OFFLINE && !canGoOffline()) {
      return skipped(rival.name, 'it runs only in a network namespace, and none can be made here');
    }
    return [{ ...rival, options: { importer: packages.importer() } }];
  });
}

function skipped(name, problem) {
  console.log(`${name}: skipped: ${problem}`);
  return [];
}
