// The programs that whole workflows are compared with.
import { OFFLINE } from '../support/offline.mjs';

export const RIVALS = [
  {
    name: 'Restate',
    file: 'restate.mjs',
    packages: ['@restatedev/restate-server@1.8.1', '@restatedev/restate-sdk@1.18.4'],
    loads: '@restatedev/restate-sdk',
    startsServer: true,
    // Its server asks GitHub for newer releases, also with telemetry off.
    before: OFFLINE,
  },
  {
    name: 'DBOS',
    file: 'dbos.mjs',
    packages: ['@dbos-inc/dbos-sdk@5.3.0'],
    loads: '@dbos-inc/dbos-sdk',
  },
  {
    name: 'Graphile Worker',
    file: 'graphile.mjs',
    packages: ['graphile-worker@0.18.1'],
    loads: 'graphile-worker',
  },
];
