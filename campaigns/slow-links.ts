/** The latencies, the slow node and the pauses that each simulated campaign draws from its seed. */
import type { PathConditions, Simulation } from '../src/testing/index.ts';

/** The largest one-way latency of a link. */
const LATENCIES_MS = [1, 10, 40, 75, 150, 300];
/** The longest pause makes its node suspect, but is far below the default heartbeat timeout. */
const PAUSES_MS = [200, 1_200, 2_500, 5_500];

interface Draws {
  float(): number;
}

type Latency = Required<Pick<PathConditions, 'latencyMs'>>;

export interface Links {
  /** The conditions of all links, for the option `network` of a simulation. */
  readonly network: Latency;
  /** The node whose links are slower than the others, if there is one. */
  readonly slow: { readonly name: string; readonly conditions: Latency } | null;
  /** The largest one-way latency of any link. */
  readonly longestMs: number;
}

/**
 * Two seeds in seven draw their links and further pauses. The others keep the fast links of their
 * campaign, because its narrowest races and time limits need them. No other choice divides a seed
 * by seven, so slow links meet all of those choices.
 */
export function isSlowSeed(seed: number): boolean {
  return seed % 7 === 0 || seed % 7 === 4;
}

/** In one of three draws, one of the named nodes is slow. */
export function drawLinks(random: Draws, names: readonly string[]): Links {
  const [one, other] = [pick(random, LATENCIES_MS), pick(random, LATENCIES_MS)];
  const isSteady = random.float() < 0.5;
  const upTo = (max: number) => ({ latencyMs: { min: isSteady ? max : 0.1, max } });
  if (random.float() >= 1 / 3) return { network: upTo(one), slow: null, longestMs: one };
  const longestMs = Math.max(one, other, 150);
  const slow = { name: pick(random, names), conditions: upTo(longestMs) };
  return { network: upTo(Math.min(one, other)), slow, longestMs };
}

/** Applies the conditions of the slow node. Call it again after the network was restored. */
export function slowDown(sim: Simulation, { slow }: Links): void {
  if (slow === null) return;
  const others = sim.nodes.map(({ name }) => name).filter((name) => name !== slow.name);
  sim.degrade(slow.conditions, slow.name, others);
}

export function drawPauseMs(random: Draws): number {
  return pick(random, PAUSES_MS);
}

export function pick<T>(random: Draws, choices: readonly T[]): T {
  return choices[Math.floor(random.float() * choices.length)] as T;
}
