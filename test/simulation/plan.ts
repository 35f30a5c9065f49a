/**
 * Derives from a seed the plan of one simulation run: the configuration of the cluster and all its
 * faults.
 */
import { drawLinks, isSlowSeed } from '../../campaigns/slow-links.ts';
import { DURABLE } from '../../src/limits/durable.ts';
import { LIMITS } from '../../src/limits.ts';
import { type SeededRandom, seededRandom } from '../../src/testing/clock/random.ts';
import { between, chance, pick, whole } from './draw.ts';
import { disturbStore, recall, relay } from './entities/nemesis.ts';
import { type EntitiesPlan, entitiesPlanOf, hasEntities, MOST_NODES } from './entities/plan.ts';
import { isMourning, limitsOf, type PlanLimits } from './limits.ts';
import {
  blackout,
  type Fault,
  inherit,
  type Malice,
  nemesis,
  readdress,
  sprinkled,
} from './nemesis.ts';
import { rotations } from './nemesis-calls.ts';
import { doubts } from './nemesis-doubts.ts';
import { burial, hasty, hush, setBack, withoutRevival } from './nemesis-endings.ts';
import { mostMs, type Rhythm, rhythmOf } from './rhythm.ts';
import { type ShardsPlan, shardsPlanOf } from './shards-plan.ts';
import type { Direction } from './step.ts';
import { ROTATING_TRAFFIC, type TrafficPlan, trafficOf } from './traffic-plan.ts';

export interface PlanOptions {
  /** Default: 3 to 9, drawn from the seed. */
  readonly nodes?: number | undefined;
}

interface Latency {
  readonly min: number;
  readonly max: number;
}

export interface Plan {
  readonly seed: number;
  readonly nodes: number;
  /** Nodes that are never started, because a failure reproduces without them. */
  readonly absent?: readonly number[];
  readonly intervalMs: number;
  readonly threshold: number;
  /**
   * The heartbeat timeout, or the longest timeout that phi accrual can learn, if that is longer.
   */
  readonly silenceLimitMs: number;
  /** The settings of phi accrual. If null, only the fixed heartbeat timeout applies. */
  readonly rhythm: Rhythm | null;
  readonly latencyMs: Latency;
  /** A node whose links have another latency during the whole run. */
  readonly slowNode?: { readonly node: number; readonly latencyMs: Latency };
  readonly reconnectBaseDelayMs: number;
  readonly reconnectMaxDelayMs: number;
  readonly flapDamping: boolean;
  /** The cluster secret. If null, nodes do not authenticate, and use a fast fake key exchange. */
  readonly secret: string | null;
  readonly limits: PlanLimits;
  /** Whether the view digests in heartbeats are checked throughout the run. */
  readonly isDecoded: boolean;
  /** Whether the node lists have a subscriber, so that they are rebuilt at every heartbeat. */
  readonly isStreamed: boolean;
  /** Whether seeds are given by name, so that nodes may change their addresses. */
  readonly hasNames: boolean;
  /** Whether the only seed is a name that resolves to a random node, possibly the node itself. */
  readonly isBalanced?: boolean;
  /** Whether the seeds have further names, for which the name server never answers. */
  readonly hasMuteNames?: boolean;
  /** For each node, the nodes it has as seeds. Nodes with entities use their store instead. */
  readonly seeds: readonly (readonly number[])[];
  /** When each node is started for the first time. */
  readonly joinsMs: readonly number[];
  readonly faults: readonly Fault[];
  /** The messages between actors, or null for none. */
  readonly traffic: TrafficPlan | null;
  /** The shards and keyed requests, or null for none. */
  readonly shards: ShardsPlan | null;
  /** The load on entities. If it is null or left out, no node serves entities. */
  readonly entities?: EntitiesPlan | null;
  /** The time at which all faults are undone, and after which none begins. */
  readonly calmMs: number;
}

/** Faults are drawn for ten virtual minutes, or for one with ten heartbeats a second. */
const VIRTUAL_MS = 600_000;
const FAST_VIRTUAL_MS = 60_000;
/**
 * Runs with entities are shorter, because each of their virtual minutes takes several times as much
 * CPU time.
 */
const SERVING_VIRTUAL_MS = 300_000;
/**
 * Of the faults that are drawn, only those of the first minutes are applied. This halves the time
 * for a thousand seeds, and each run still begins exactly as it would with all its faults.
 */
const FAULTS_MS = 170_000;
const SERVING_FAULTS_MS = 80_000;
/**
 * The largest cluster that a seed draws. Larger ones converge more slowly, so their runs with fast
 * heartbeats get longer in proportion.
 */
const MOST_DRAWN = 9;

/**
 * The time that convergence takes besides backoffs: a dial in progress that is lost (5 s), and the
 * handshakes.
 */
const HANDSHAKES_MS = 8_000;
/** Time until an unanswered dial gives its slot to the next. */
const CONNECT_TIMEOUT_MS = 5_000;

/**
 * The rounds of dials to allow for a seed behind a load balancer. Hardly any pair of nodes fails to
 * meet in this many.
 */
const SEARCHES = 8;

/** The longest time for a node to hand over its entities and then say goodbye to its peers. */
export function goodbyeMs({ entities }: Pick<Plan, 'entities'>): number {
  return 2_000 + (entities ? DURABLE.handOverMs : 0);
}

export function planOf(seed: number, options: PlanOptions = {}): Plan {
  const random = seededRandom(seed).fork('plan');
  const isFast = seed % 50 === 7;
  // The cost grows with the number of pairs, so small clusters are drawn more often.
  const drawn = Math.min(whole(random, 3, MOST_DRAWN), whole(random, 3, MOST_DRAWN));
  const isServing = hasEntities(seed, isFast) && (options.nodes ?? 0) <= MOST_DRAWN;
  const nodes = options.nodes ?? (isServing ? Math.min(drawn, MOST_NODES) : drawn);
  const intervalMs = isFast ? 100 : whole(random, 1_000, 5_000);
  const threshold = whole(random, 2, 4);
  const isBalanced = seed % 10 === 8 && !isServing;
  const rhythm = seed % 10 === 9 ? rhythmOf(random.fork('rhythm'), intervalMs) : null;
  const learnedMs = rhythm === null ? 0 : mostMs(rhythm, intervalMs, true);
  const silenceLimitMs = Math.max(intervalMs * threshold, learnedMs);
  const reconnectBaseDelayMs = whole(random, 100, 1_000);
  const shape = {
    seed,
    nodes,
    intervalMs,
    threshold,
    silenceLimitMs,
    rhythm,
    latencyMs: { min: 0.1, max: between(random, 0.5, Math.min(100, intervalMs / 20)) },
    reconnectBaseDelayMs,
    reconnectMaxDelayMs: Math.max(reconnectBaseDelayMs, whole(random, 1_000, 10_000)),
    flapDamping: chance(random, 0.8),
    // A node with a store and without a secret listens only on loopback.
    secret: seed % 10 === 3 || isServing ? 'a secret of the simulation' : null,
    limits: limitsOf(random, seed, isFast),
    isDecoded: seed % 4 === 0 || seed % 20 === 3,
    isStreamed: chance(random, 0.25),
    // Without host names, nodes could not find a seed whose address has changed.
    hasNames: chance(random, 0.5) || isReaddressed(seed),
    isBalanced,
    hasMuteNames: seed % 10 === 5 && !isServing,
    seeds: Array.from({ length: nodes }, (_, node) => {
      const drawn = seedsOf(random, node, nodes);
      if (isServing) return [];
      return isBalanced ? Array.from({ length: nodes }, (_, seed) => seed) : drawn;
    }),
    // Nodes behind a load-balanced seed start almost together. Otherwise the first ones would form
    // a cluster that the rest simply join.
    joinsMs: joinsOf(random, nodes, isBalanced ? 0 : silenceLimitMs),
    traffic: isRotating(seed) ? ROTATING_TRAFFIC : trafficOf(random.fork('traffic'), isFast),
    shards: shardsPlanOf(random.fork('shards'), seed, isFast),
    entities: isServing ? entitiesPlanOf(random.fork('entities')) : null,
    // Ten heartbeats a second have a timeout that is shorter than a slow round trip.
    ...(isSlowSeed(seed) && !isFast && linksOf(seed, nodes)),
  };
  const longMs = isServing ? SERVING_VIRTUAL_MS : VIRTUAL_MS;
  const endMs = isFast ? FAST_VIRTUAL_MS * Math.max(1, nodes / MOST_DRAWN) : longMs;
  const drawnMs =
    endMs - convergenceMs(shape) - 2 * silenceLimitMs - nodes * goodbyeMs(shape) - 5_000;
  const apartMs = isBalanced ? convergenceMs(shape) : 0;
  const sinceMs = Math.max(...shape.joinsMs) + apartMs + between(random, 0, 2 * silenceLimitMs);
  const hasDead = isMourning(seed, isFast);
  // Some runs keep their full length, because it takes long to forget a dead node, and for phi
  // accrual to learn the heartbeat intervals.
  const isWhole = hasDead || rhythm !== null;
  const faultsMs = isServing ? SERVING_FAULTS_MS : FAULTS_MS;
  const calmMs = isWhole ? drawnMs : Math.min(drawnMs, sinceMs + faultsMs);
  const faults = faultsOf(seed)(random, shape, sinceMs, drawnMs);
  const more = RARE.flatMap(({ label, isDrawn, ...rare }) => {
    // A fault that occurs only once must come before the calm phase.
    const untilMs = rare.count === 1 ? calmMs : drawnMs;
    return isDrawn(seed) ? sprinkled(rare, random.fork(label), shape, sinceMs, untilMs) : [];
  });
  const all = [...faults, ...more];
  if (hasDead) {
    const buried = burial(random.fork('burial'), shape, sinceMs);
    return withSeeds({ ...shape, calmMs, faults: [...withoutRevival(all, buried), buried.steps] });
  }
  const isOver = (steps: Fault) => steps.every(({ atMs }) => atMs < calmMs);
  return withSeeds({ ...shape, calmMs, faults: all.filter(isOver) });
}

function linksOf(seed: number, nodes: number): Pick<Plan, 'latencyMs' | 'slowNode'> {
  const names = Array.from({ length: nodes }, (_, node) => `${node}`);
  const { network, slow } = drawLinks(seededRandom(seed).fork('links'), names);
  return { ...network, ...(slow && { slowNode: { node: Number(slow.name), ...slow.conditions } }) };
}

/** The largest one-way latency between the two nodes, unless a fault changes it. */
export function longestLatencyMs({ latencyMs, slowNode }: Plan, path: Direction): number {
  return (slowNode && path.includes(slowNode.node) ? slowNode.latencyMs : latencyMs).max;
}

/**
 * A store lists the address that a node had at its start. If two running nodes both get another
 * address, they find each other only through seeds with host names.
 */
function withSeeds(plan: Plan): Plan {
  const moved = plan.faults.flat().flatMap((step) => (step.type === 'readdress' ? step.node : []));
  if (plan.entities === null || new Set(moved).size < 2) return plan;
  return { ...plan, seeds: plan.seeds.map(() => [...plan.seeds.keys()]) };
}

/** Extra faults of some seeds. They are drawn separately, so that other seeds do not change. */
const RARE: readonly {
  readonly label: string;
  readonly malice: Malice;
  readonly count: number;
  readonly isDrawn: (seed: number) => boolean;
}[] = [
  { label: 'blackouts', malice: blackout, count: 4, isDrawn: (seed) => seed % 10 === 4 },
  { label: 'hush', malice: hush, count: 4, isDrawn: (seed) => seed % 20 === 12 },
  { label: 'hasty', malice: hasty, count: 4, isDrawn: (seed) => seed % 20 === 13 },
  { label: 'addresses', malice: readdress, count: 4, isDrawn: isReaddressed },
  { label: 'heirs', malice: inherit, count: 1, isDrawn: (seed) => seed % 20 === 1 },
  { label: 'store', malice: disturbStore, count: 12, isDrawn: isServed },
  { label: 'recall', malice: recall, count: 1, isDrawn: isServed },
  { label: 'relay', malice: relay, count: 6, isDrawn: isKeeping },
  { label: 'clocks set back', malice: setBack, count: 1, isDrawn: (seed) => seed % 10 === 6 },
];

/** I6: how long it may take until nodes that can reach each other are connected. */
export function meshedMs(plan: Shape): number {
  const { reconnectMaxDelayMs, silenceLimitMs, limits } = plan;
  const plainMs = reconnectMaxDelayMs + 2 * silenceLimitMs;
  // With a lower limit on concurrent dials than the default, dials have to queue.
  return limits.maxDials < LIMITS.maxDials || plan.isBalanced ? convergenceMs(plan) : plainMs;
}

/**
 * How long it may take until nodes that can reach each other are connected, and their membership
 * views agree.
 */
export function convergenceMs(plan: Shape): number {
  const { reconnectMaxDelayMs, silenceLimitMs, nodes, limits } = plan;
  // Former addresses are dialled too, as long as their tombstones are kept.
  const queueMs = ((2 * nodes) / limits.maxDials) * CONNECT_TIMEOUT_MS;
  const searchMs = plan.isBalanced ? SEARCHES * reconnectMaxDelayMs : 0;
  return reconnectMaxDelayMs + 2 * silenceLimitMs + HANDSHAKES_MS + queueMs + searchMs;
}

type Shape = Pick<
  Plan,
  'reconnectMaxDelayMs' | 'silenceLimitMs' | 'nodes' | 'limits' | 'isBalanced'
>;

/**
 * Whether entities get asks that only a later event answers. This holds for one in four of the
 * seeds with entities.
 */
function isKeeping(seed: number): boolean {
  return isServed(seed) && seed % 4 === 2;
}

function isServed(seed: number): boolean {
  return hasEntities(seed, seed % 50 === 7);
}

/**
 * Some seeds have only one kind of fault, because the checks have to accept much after the others:
 * nearly every declaration of death, and every message that is lost when a link is replaced.
 */
function faultsOf(seed: number): typeof nemesis {
  if (seed % 50 === 40) return doubts;
  return isRotating(seed) ? rotations : nemesis;
}

/** Whether the secret keeps changing. All of these seeds have one. */
function isRotating(seed: number): boolean {
  return seed % 60 === 23;
}

/** Whether machines get other addresses while their nodes run. */
function isReaddressed(seed: number): boolean {
  return seed % 10 === 1;
}

/** The first node is the seed of all others; it has one seed itself, or none. */
function seedsOf(random: SeededRandom, node: number, nodes: number): readonly number[] {
  const other = whole(random, 0, nodes - 1);
  if (node === 0) return other === 0 || chance(random, 0.5) ? [] : [other];
  return other === 0 || other === node ? [0] : [0, other];
}

function joinsOf(random: SeededRandom, nodes: number, T: number): readonly number[] {
  const spreadMs = pick(random, [0, 2, 1_000, 2 * T]);
  return Array.from({ length: nodes }, () => between(random, 0, spreadMs));
}
