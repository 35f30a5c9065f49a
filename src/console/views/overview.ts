/** The views that need nothing but the scene: navigation, overview, feeds, limits and cluster. */

import { isLagging } from '../../operations/diagnosis/machine-findings.ts';
import { hasCap } from '../../operations/inventory/totals.ts';
import { findingsOf, hasTrouble, isOwn, nodeFindingsOf } from '../problems/findings.ts';
import { headlinesOf } from '../problems/headlines.ts';
import type { MachineTotal } from '../problems/source.ts';
import type { ClusterView, FeedsView, Frame, LimitsView, Overview } from '../protocol/views.ts';
import type { Call } from './call.ts';
import { obstaclesIn, withObstacles } from './obstacles.ts';
import { summaryOf } from './states.ts';

/** Child machines of entities are reached through their entities. */
const isListed = ({ machine }: MachineTotal) => !isOwn(machine) && !/^entity:.*\//.test(machine);

export function frameOf({ scene, user }: Call): Omit<Frame, 'title' | 'showsCommands'> {
  const { counts, mesh, now } = scene;
  const troubles = counts.machines.flatMap(({ trouble }) => trouble ?? []);
  return {
    user: user.id,
    may: user.may,
    problems: findingsOf(scene).length,
    deadLetters: troubles.reduce((sum, { deadLetters }) => sum + deadLetters, 0),
    feeds: troubles.flatMap(({ feeds }) => feeds).length,
    limits: scene.limits?.length ?? null,
    nodes: user.kinds === undefined ? mesh.nodes.length : null,
    machines: counts.machines.filter(isListed).map((total) => ({
      machine: total.machine,
      count: total.total ?? total.running,
      ...(hasCap(total) && { isCapped: true }),
      hasProblems: hasTrouble(total, now),
    })),
  };
}

export async function overview(call: Call): Promise<Overview> {
  const { scene, world } = call;
  const obstacles = obstaclesIn(call);
  const listed = scene.counts.machines.filter(isListed);
  const machines = listed.map(async (total) =>
    withObstacles(summaryOf(total, await world.source.chart(total)), await obstacles),
  );
  return { problems: findingsOf(scene), machines: await Promise.all(machines) };
}

export async function feeds({ scene: { counts, now } }: Call): Promise<FeedsView> {
  const all = counts.machines.flatMap(({ machine, trouble }) =>
    (trouble?.feeds ?? []).map((feed) => ({ machine, ...feed, isLagging: isLagging(feed, now) })),
  );
  return { feeds: all };
}

export async function limits({ scene }: Call): Promise<LimitsView> {
  if (!scene.limits) throw scene.limitsError;
  return { limits: scene.limits };
}

export async function cluster({ scene, world }: Call): Promise<ClusterView> {
  const { counts, mesh, names, news } = scene;
  const linked = world.linkedNodes();
  const nodes = mesh.nodes.map((id, row) => {
    const machines = counts.nodes.find(({ node }) => node === id)?.machines;
    const lifecycle = machines?.find(({ machine }) => machine === 'node:cluster');
    const others = machines?.filter(({ machine }) => !isOwn(machine));
    return {
      id,
      name: names.get(id) ?? id,
      metadata: linked.find((node) => node.id === id)?.metadata,
      upSince: lifecycle?.states['cluster.running']?.oldest ?? null,
      instances: others?.reduce((sum, { running }) => sum + running, 0) ?? null,
      links: mesh.rows[row] ?? '',
    };
  });
  return { nodes, problems: nodeFindingsOf(scene), news: headlinesOf(news, names) };
}
