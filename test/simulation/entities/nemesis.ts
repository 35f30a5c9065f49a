/** Faults of the entity store, and of the connections of nodes to it. */
import type { SeededRandom } from '../../../src/testing/clock/random.ts';
import { between, chance, pick, whole } from '../draw.ts';
import type { Malice, Target } from '../nemesis.ts';
import type { Direction, Fault, Step, Throng } from '../step.ts';

/** A fault duration, sometimes longer than a lease lasts without renewal. */
function spell(random: SeededRandom): number {
  return between(random, 0, pick(random, [500, 3_000, 10_000]));
}

function someNodes(random: SeededRandom, { nodes }: Target): readonly number[] {
  const all = Array.from({ length: nodes }, (_, node) => node);
  return chance(random, 0.3) ? all : [whole(random, 0, nodes - 1)];
}

const restart: Malice = (random, _target, atMs): Fault => {
  const downMs = chance(random, 0.5) ? 0 : spell(random);
  return [{ type: 'store restart', downMs, atMs }];
};

const part: Malice = (random, target, atMs): Fault => {
  const nodes = someNodes(random, target);
  return [
    { type: 'store cut', nodes, atMs },
    { type: 'store heal', nodes, atMs: atMs + spell(random) },
  ];
};

/** Statements are slow, or they or their replies are lost. */
const wear: Malice = (random, target, atMs): Fault => {
  const nodes = someNodes(random, target);
  const conditions = {
    latencyMs: { min: 0.5, max: pick(random, [1, 200, 600, 1_500]) },
    lostRequests: pick(random, [0, 0.02]),
    lateRequests: pick(random, [0, 0.1, 0.3]),
    lostReplies: pick(random, [0, 0.05, 0.3]),
  };
  return [
    { type: 'store wear', nodes, conditions, atMs },
    { type: 'store wear', nodes, conditions: null, atMs: atMs + 2 * spell(random) },
  ];
};

function othersOf(node: number, { nodes }: Target): readonly number[] {
  return Array.from({ length: nodes }, (_, other) => other).filter((other) => other !== node);
}

function pathsOf(node: number, target: Target): readonly Direction[] {
  return othersOf(node, target).flatMap((other): Direction[] => [
    [node, other],
    [other, node],
  ]);
}

/** All nodes send requests to one entity, which the faulty node may own. */
function throng(random: SeededRandom, atMs: number, forMs: number): Throng {
  return { type: 'throng', key: whole(random, 0, 3), forMs, atMs };
}

/**
 * A node is cut off from its peers and the store, and gets requests only from its own application,
 * while others take over. The last replies of the store may have been late, and the wall clock of
 * the node may jump back.
 */
const castaway: Malice = (random, target, atMs): Fault => {
  const node = whole(random, 0, target.nodes - 1);
  const paths = pathsOf(node, target);
  const awayMs = atMs + 3_000;
  const endMs = awayMs + between(random, 6_000, 12_000);
  const byMs = chance(random, 0.5) ? -10_000 : 0;
  const jumps: Step[] = [
    { type: 'jump', node, byMs, atMs: awayMs },
    { type: 'jump', node, byMs: -byMs, atMs: endMs },
  ];
  const conditions = { latencyMs: { min: 0.5, max: pick(random, [1, 700]) } };
  return [
    { type: 'store wear', nodes: [node], conditions, atMs },
    { type: 'cut', paths, atMs: awayMs },
    { type: 'store cut', nodes: [node], atMs: awayMs },
    ...(byMs === 0 ? [] : jumps),
    throng(random, awayMs + 3_000, 2_500),
    { type: 'mend', paths, atMs: endMs },
    { type: 'store heal', nodes: [node], atMs: endMs },
    { type: 'store wear', nodes: [node], conditions: null, atMs: endMs },
  ];
};

/** A node is frozen while others take over, and gets requests as soon as it resumes. */
const sleeper: Malice = (random, target, atMs): Fault => {
  const node = whole(random, 0, target.nodes - 1);
  const endMs = atMs + between(random, 5_000, 9_000);
  return [
    { type: 'freeze', node, atMs },
    throng(random, atMs, endMs - atMs + 500),
    { type: 'thaw', node, atMs: endMs },
  ];
};

/** A node loses its shards while it writes, and is not notified. */
const coup: Malice = (random, target, atMs): Fault => {
  const node = whole(random, 0, target.nodes - 1);
  const paths = pathsOf(node, target);
  const conditions = { latencyMs: { min: 0.5, max: 400 } };
  const endMs = atMs + 3_500;
  return [
    { type: 'cut', paths, atMs },
    { type: 'store wear', nodes: [node], conditions, atMs },
    throng(random, atMs + 500, 2_500),
    { type: 'store evict', node, atMs: atMs + 1_000 },
    { type: 'mend', paths, atMs: endMs },
    { type: 'store wear', nodes: [node], conditions: null, atMs: endMs },
  ];
};

/**
 * Creates a fault in which events that request the behavior `wish` arrive faster than the slowed
 * store can write.
 */
function rush(wish: NonNullable<Throng['wish']>): Malice {
  return (random, target, atMs): Fault => {
    const nodes = Array.from({ length: target.nodes }, (_, node) => node);
    const conditions = { latencyMs: { min: 100, max: 200 } };
    return [
      { type: 'store wear', nodes, conditions, atMs },
      { ...throng(random, atMs, 2_000), wish },
      { type: 'store wear', nodes, conditions: null, atMs: atMs + 3_000 },
    ];
  };
}

/**
 * A new invocation replaces the previous one while a write is in progress, so promises settle
 * during the write.
 */
export const recall = rush('work');

/**
 * A later event answers a pending ask while the record that contains that ask is still being
 * written.
 */
export const relay = rush('keep');

/** The wall clock of the store's machine jumps, which must not affect entities. */
const date: Malice = (random, _target, atMs): Fault => [
  { type: 'store date', byMs: between(random, -3_600_000, 3_600_000), atMs },
];

const KINDS = [restart, part, wear, castaway, castaway, sleeper, coup, coup, date] as const;

export const disturbStore: Malice = (random, target, atMs) =>
  pick(random, KINDS)(random, target, atMs);
