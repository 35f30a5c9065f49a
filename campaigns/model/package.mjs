// Loads the public entries of a built chartmesh, and the copy of XState that this build uses.
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

export async function loadPackage(folder) {
  const require = createRequire(join(resolve(folder), 'package.json'));
  const load = (name) => import(pathToFileURL(require.resolve(name)).href);
  const { reply } = await load('chartmesh');
  const durable = await load('chartmesh/durable');
  // A release without kinds has no steps either.
  const machine = durable.defineKind ? await load('chartmesh/machine') : {};
  const { step, limit, withDeferred, runEntity, isDefiniteFailure, hasNoAttempt } = machine;
  const { createSimulation, seededRandom } = await load('chartmesh/testing');
  // In 0.1.0, whose known bugs the campaign must find, the option `onStart` has another name.
  const simulate =
    require('./package.json').version === '0.1.0'
      ? ({ onStart, ...options }) => createSimulation({ ...options, onLife: onStart })
      : createSimulation;
  const xstate = require('xstate');
  const ofMachines = { step, limit, withDeferred, runEntity, isDefiniteFailure, hasNoAttempt };
  return {
    ...durable,
    ...ofMachines,
    sequence: machine.sequence,
    reply,
    createSimulation: simulate,
    seededRandom,
    xstate,
  };
}
