import { onTestFinished } from 'vitest';
import { createSimulation, type Simulation } from '../../src/testing/index.ts';

export const SIDES = { n1: ['n1', 'n2'], n4: ['n3', 'n4'] } as const;

interface Told {
  readonly on: string;
  readonly winner: string;
  readonly loser: string;
}

export function world(seed: number): { readonly sim: Simulation; readonly told: Told[] } {
  const told: Told[] = [];
  const sim = createSimulation({
    seed,
    nodes: 4,
    config: { heartbeatIntervalMs: 1_000, reconnectMaxDelayMs: 2_000 },
    onStart: ({ name, cluster }) => {
      cluster.actors.behaviors.register('leader', () => name);
      cluster.actors.nameLost$.subscribe(({ winner, loser }) => {
        told.push({ on: name, winner: winner.id, loser: loser.id });
      });
    },
  });
  onTestFinished(() => sim.dispose());
  return { sim, told };
}

export async function apart(sim: Simulation): Promise<void> {
  sim.cut(SIDES.n1, SIDES.n4);
  await sim.until(() => sim.nodes.every(({ cluster }) => cluster.getConnectedNodeCount() === 1));
}

export function leaders(sim: Simulation): readonly (string | undefined)[] {
  return sim.nodes.map(({ cluster }) => cluster.actors.whereis('leader')?.id);
}

export function areAgreed(sim: Simulation): boolean {
  return new Set(leaders(sim)).size === 1 && leaders(sim)[0] !== undefined;
}
