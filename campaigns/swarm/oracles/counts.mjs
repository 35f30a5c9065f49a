// The count of each filter agrees with the list of all jobs.
import { groupOf } from '../plan/jobs.mjs';

const hasStatus = (status) => (job) => !job.halted && job.status === status;
const hasStep = (status) => (job) =>
  !job.halted && job.steps?.some((step) => step.status === status);
const revisionsOf = (jobs) => jobs.map(({ key, revision }) => `${key} ${revision}`).join();

const FILTERS = [
  [{}, () => true],
  [{ status: 'halted' }, (job) => job.halted],
  [{ status: 'active' }, hasStatus('active')],
  [{ status: 'done' }, hasStatus('done')],
  [{ status: 'queued' }, hasStep('queued')],
  [{ status: 'running' }, hasStep('running')],
  [{ in: 'failed' }, (job) => job.value === 'failed'],
];

export async function judgeCounts(world) {
  const byIndex = [{ where: { group: 'g0' } }, ({ id }) => groupOf(world.plan, id) === 'g0'];
  for (const kind of world.plan.kinds) {
    const filters = kind.options.index ? [...FILTERS, byIndex] : FILTERS;
    const jobs = await world.list({}, [kind]);
    const counts = await Promise.all(
      filters.map(([filter]) => world.api.kinds[kind.name].count(filter)),
    );
    // Retention may delete a job between the reads.
    if (revisionsOf(jobs) !== revisionsOf(await world.list({}, [kind]))) continue;
    for (const [index, [filter, matches]] of filters.entries()) {
      const { length } = jobs.filter(matches);
      if (counts[index] !== length)
        world.find(
          'a count is wrong',
          `${kind.name} ${JSON.stringify(filter)}: ${counts[index]}, not ${length}`,
        );
    }
  }
}
