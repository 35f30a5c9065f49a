// Two services with one limit. The API process serves chats, and the workers serve summaries.
import { times } from '../lists.mjs';

/** Chats need half of the permits, which exceeds their share beside two or more workers. */
export const SERVICES = {
  concurrency: 12,
  chats: { callMs: 2_000, perSecond: 3, count: 36 },
  summaries: { callMs: 400, count: 420 },
};

export function serveServices(world, node) {
  const { chartmesh, plan, diary, sim } = world;
  if (!plan.operations.some(({ type }) => type === 'steady')) return {};
  const name = node.isWorker ? 'summaries' : 'chats';
  const call = async ({ input }) => {
    const made = { name, node, ...input, at: world.now() };
    diary.serviceCalls.push(made);
    await new Promise((resolve) => node.clock.setTimeout(resolve, SERVICES[name].callMs));
    made.endedAt = world.now();
  };
  const limit = chartmesh.limit('services', { concurrency: SERVICES.concurrency });
  const machine = chartmesh.sequence().step('call', call, { limit }).done();
  const own = chartmesh.entities(node.cluster, chartmesh.defineKind({ name, machine }));
  if (node.isWorker) return {};
  const summaries = chartmesh.entities(node.cluster, { name: 'summaries' }, { store: sim.store });
  return { services: { chats: own, summaries } };
}

/** Stores a backlog of summaries, and then creates chats at a steady rate. */
export async function steady(world) {
  const { chats, summaries } = SERVICES;
  const create = (name, index, options) => {
    const input = { job: `${name}-${index}`, createdAt: world.now() };
    return world.api.services[name].create(input.job, input, options).then(
      () => world.diary.serviceJobs.push(input),
      // A fault may refuse a creation. The oracle judges only the acknowledged ones.
      () => {},
    );
  };
  await Promise.all(times(summaries.count, (index) => create('summaries', index, { wait: false })));
  await world.sleep(1_000);
  for (const index of times(chats.count)) {
    void create('chats', index);
    await world.sleep(1_000 / chats.perSecond);
  }
}
