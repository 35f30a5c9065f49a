// Loads the public entries of a built chartmesh, and tells which features it lacks.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import {
  SINCE_0_7,
  SINCE_1_0,
  SINCE_1_1,
  SINCE_1_2,
  SINCE_1_3,
  SINCE_2_0,
  SINCE_3_0,
} from './plan/features.mjs';

const ENTRIES = ['client', 'console', 'web', 'testing', 'durable', 'machine'];

export async function loadPackage(folder) {
  const require = createRequire(resolve(folder, 'package.json'));
  const chartmesh = { xstate: require('xstate') };
  const { version, exports } = require('./package.json');
  // The releases before 1.0.0, whose known bugs the swarm must find, have rooms in `sharding`.
  for (const entry of [...ENTRIES, exports['./rooms'] ? 'rooms' : 'sharding'])
    Object.assign(
      chartmesh,
      await import(pathToFileURL(require.resolve(`chartmesh/${entry}`)).href),
    );
  if (!chartmesh.rooms) throw new Error('--package needs chartmesh 0.6.0 or later');
  // Most features of 0.7.0 have no export of their own.
  const lacks = [
    ...(chartmesh.nextCronTime ? [] : SINCE_0_7),
    ...(chartmesh.ifFailed ? [] : SINCE_1_0),
    ...(chartmesh.debounced ? [] : SINCE_1_1),
    ...(/^(0|1\.[01])\./.test(version) ? SINCE_1_2 : []),
    ...(/^(0|1\.[012])\./.test(version) ? SINCE_1_3 : []),
    ...(/^[01]\./.test(version) ? SINCE_2_0 : []),
    ...(/^[012]\./.test(version) ? SINCE_3_0 : []),
  ];
  return { ...chartmesh, lacks };
}
