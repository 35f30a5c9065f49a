import type { ClusterConfig } from '../../src/index.ts';
import { type ActorEnd, startEnd } from './actor-pair.ts';

export const echo = (message: unknown) => message;

export function namesOf(end: ActorEnd) {
  return end.node.cluster.actors;
}

/** Resolves once all updates from one node have reached the other. An ask takes the same path. */
export async function heard(by: ActorEnd, from: ActorEnd): Promise<void> {
  await namesOf(by).whereis('nobody', { on: from.id });
}

export async function join(newcomer: string, to: ActorEnd, config: Partial<ClusterConfig> = {}) {
  const end = await startEnd(newcomer, { ...config, seeds: [to.id] });
  await Promise.all([
    end.node.journal.waitForUp(to.id, 2_000),
    to.node.journal.waitForUp(end.id, 2_000),
  ]);
  return end;
}
