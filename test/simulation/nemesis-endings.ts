/** Nodes that end at a bad moment: with work scheduled, or before their peers have met them. */
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import { between, whole } from './draw.ts';
import { type Malice, some, type Target } from './nemesis.ts';
import type { Direction, Fault, Step } from './step.ts';

/**
 * One node crashes and restarts repeatedly. Another node is stopped while flap damping delays its
 * `nodeUp` for the first.
 */
export const hush: Malice = (random, target, atMs): Fault => {
  const [flapping = 0, node = 1] = some(random, target, 2);
  const steps: Step[] = [];
  let nowMs = atMs;
  for (let time = whole(random, 4, 6); time > 0; time -= 1) {
    steps.push({ type: 'crash', node: flapping, hasPower: true, atMs: nowMs });
    nowMs += between(random, 100, 500);
    steps.push({ type: 'boot', node: flapping, atMs: nowMs });
    nowMs += between(random, 800, 1_600);
  }
  return [
    ...steps,
    { type: 'leave', node, atMs: nowMs },
    { type: 'boot', node, atMs: nowMs + between(random, 2_500, 4_000) },
  ];
};

/**
 * The clock of a machine is set back while its node is down, so the new run looks like an earlier
 * one.
 */
export const setBack: Malice = (random, target, atMs): Fault => {
  const node = whole(random, 0, target.nodes - 1);
  const backMs = atMs + between(random, 500, 3_000);
  return [
    { type: 'leave', node, atMs },
    { type: 'jump', node, byMs: -atMs - 600_000, atMs: backMs },
    { type: 'boot', node, atMs: backMs + 1 },
  ];
};

/** Secrets change, and a node is stopped before it has renewed its links. */
export const hasty: Malice = (random, target, atMs): Fault => {
  const { secret, limits } = target;
  if (secret === null) return [];
  const fresh = 'a secret that is used once, as long as it should be';
  const node = whole(random, 0, Math.floor(target.nodes / 2));
  const leftMs = atMs + 500 + between(random, 0, 0.2) * limits.secretGraceMs;
  const backMs = leftMs + 2_500;
  return [
    { type: 'rotate', secrets: [secret, fresh], atMs },
    { type: 'rotate', secrets: [fresh, secret], atMs: atMs + 500 },
    { type: 'leave', node, atMs: leftMs },
    { type: 'boot', node, atMs: backMs },
    { type: 'rotate', secrets: [secret, fresh], atMs: backMs + 500 },
    { type: 'rotate', secrets: [secret], atMs: backMs + 1_500 + limits.secretGraceMs },
  ];
};

export interface Burial {
  /** The node that dies permanently. */
  readonly node: number;
  readonly steps: Fault;
}

/**
 * A restarted node, which most nodes know only from gossip, dies together with the only node that
 * has connected to it. So no node is left that could notice its death directly.
 */
export function burial(random: SeededRandom, target: Target, atMs: number): Burial {
  const { nodes, silenceLimitMs, intervalMs } = target;
  // Node 0 is the seed of all others.
  const node = whole(random, 1, nodes - 1);
  const others = Array.from({ length: nodes - 1 }, (_, at) => at + 1).filter((at) => at !== node);
  const paths = others.flatMap((other): Direction[] => [
    [other, node],
    [node, other],
  ]);
  const diesMs = atMs + 3.5 * silenceLimitMs + 3 * intervalMs;
  const steps: Step[] = [
    { type: 'cut', paths, atMs },
    { type: 'crash', node, hasPower: true, atMs },
    { type: 'boot', node, atMs: atMs + between(random, 100, 1_000) },
    { type: 'crash', node, hasPower: false, atMs: diesMs },
    { type: 'crash', node: 0, hasPower: false, atMs: diesMs },
    { type: 'mend', paths, atMs: diesMs },
    { type: 'boot', node: 0, atMs: diesMs + between(random, 100, 2_000) },
  ];
  return { node, steps };
}

/** Keeps only the faults that do not restart the dead node. */
export function withoutRevival(faults: readonly Fault[], { node, steps }: Burial): Fault[] {
  const sinceMs = steps[0]?.atMs ?? 0;
  const revives = (step: Step) =>
    (step.type === 'boot' || step.type === 'move') && step.node === node && step.atMs >= sinceMs;
  return faults.filter((fault) => !fault.some(revives));
}
