// The programs that whole workflows are compared with.
export const RIVALS = [
  {
    name: 'DBOS',
    file: 'dbos.mjs',
    packages: ['@dbos-inc/dbos-sdk@5.3.0'],
    loads: '@dbos-inc/dbos-sdk',
  },
  {
    name: 'Graphile Worker',
    file: 'graphile.mjs',
    packages: ['graphile-worker@0.17.3'],
    loads: 'graphile-worker',
  },
];
