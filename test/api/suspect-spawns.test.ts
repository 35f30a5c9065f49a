import { expect, test } from 'vitest';
import { services } from './services.ts';

test.for(['least', 'any'] as const)("spawns with on: '%s' avoid a suspect node", async (on) => {
  const { sim, actorsOf } = await services({ nodes: 3 });
  let isSuspect = false;
  sim.node('n1').cluster.events$.subscribe(({ type }) => {
    isSuspect ||= type === 'peer.suspect';
  });
  sim.freeze('n3');
  await sim.until(() => isSuspect);
  const spawns = Array.from({ length: 20 }, () => actorsOf('n1').spawn('work', { on }));
  const refs = await sim.settle(Promise.all(spawns));
  expect(new Set(refs.map(({ nodeId }) => nodeId.slice(0, 2)))).toEqual(new Set(['n1', 'n2']));
});
