// Plays the seeds that harness/seed-workers.mjs deals out, on a built package or on a bundle.
import { pathToFileURL } from 'node:url';
import { loadPackage } from './package.mjs';
import { planFor } from './plan/plan.mjs';
import { play } from './play.mjs';

process.on('message', async ({ from, to, folder, bundle, shape }) => {
  const chartmesh = await (bundle ? import(pathToFileURL(bundle).href) : loadPackage(folder));
  for (let seed = from; seed <= to; seed += 1)
    process.send(await play(chartmesh, planFor(chartmesh, seed, shape)));
  process.send({ isIdle: true });
});
