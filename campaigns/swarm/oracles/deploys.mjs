// No compatible deploy or rollback is refused, and each incompatible one is, also by `check`.
import { CAUSES, holdsOf } from '../app/mistakes.mjs';

export function judgeRefusals(world) {
  const refusal = world.diary.events.find(({ message }) => message.includes('ifIncompatible'));
  if (refusal) world.find('a compatible deploy is refused', refusal.message);
}

/** Runs last, because it leaves an entity that never ends. */
export async function judgeMistake(world) {
  const { chartmesh, plan, sim } = world;
  const { mistake } = plan.options;
  if (!mistake) return;
  const [before, after] = [false, true].map((isMade) => holdsOf(chartmesh, mistake, isMade));
  const holds = chartmesh.entities(world.workers[0].cluster, before);
  await holds.create('hold', {});
  await world.sleep(3_000);
  const { ok } = await chartmesh.check(after, { store: sim.store });
  const refusal = await chartmesh
    .entities(world.api.cluster, after)
    .started.catch((error) => error);
  world.count(`incompatible deploys: ${mistake}`);
  if (ok || !CAUSES[mistake].test(refusal?.message))
    world.find('an incompatible deploy is not refused', `${mistake}, ok: ${ok}, ${refusal}`);
}
