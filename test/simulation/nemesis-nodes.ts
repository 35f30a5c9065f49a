/**
 * Faults of the simulation that affect processes and hosts, such as crashes, freezes and new
 * addresses.
 */
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import { between, chance, pick, shuffled, whole } from './draw.ts';
import type { Malice, Target } from './nemesis.ts';
import type { Fault, Step } from './step.ts';

/** Spare addresses, so few that they are reused: another node may have had one before. */
const SPARE_ADDRESSES = ['10.0.1.1', '10.0.1.2', '10.0.1.3'] as const;

const anyNode = (random: SeededRandom, { nodes }: Target) => whole(random, 0, nodes - 1);

/**
 * Draws the duration of a fault: shorter than the heartbeat timeout, about as long, or long enough
 * for all nodes to notice.
 */
function spell(random: SeededRandom, { silenceLimitMs }: Target): number {
  return between(random, 0, pick(random, [0.1, 1, 3]) * silenceLimitMs);
}

export const crash: Malice = (random, target, atMs): Fault => {
  const node = anyNode(random, target);
  const hasPower = chance(random, 0.5);
  const endMs = atMs + spell(random, target);
  const isMoving = target.hasNames && chance(random, 0.3);
  return [
    { type: 'crash', node, hasPower, atMs },
    isMoving
      ? { type: 'move', node, address: pick(random, SPARE_ADDRESSES), atMs: endMs }
      : { type: 'boot', node, atMs: endMs },
  ];
};

/** One node leaves its address, and another one takes it before the others have noticed. */
export const takeover: Malice = (random, target, atMs): Fault => {
  if (!target.hasNames) return [];
  const node = anyNode(random, target);
  const heir = (node + whole(random, 1, target.nodes - 1)) % target.nodes;
  const laterMs = atMs + between(random, 0, target.reconnectBaseDelayMs);
  const former = `10.0.0.${node + 1}`;
  return [
    { type: 'move', node, address: pick(random, SPARE_ADDRESSES), atMs },
    { type: 'move', node: heir, address: former, atMs: laterMs },
  ];
};

/**
 * A machine gets another address while its node runs, as after a new DHCP lease. The previous
 * address stays unused, or another machine gets it.
 */
export const readdress: Malice = (random, target, atMs): Fault => {
  if (!target.hasNames) return [];
  const node = anyNode(random, target);
  const heir = (node + whole(random, 1, target.nodes - 1)) % target.nodes;
  const laterMs = atMs + spell(random, target);
  const first: Step = {
    type: 'readdress',
    node,
    address: pick(random, SPARE_ADDRESSES),
    atMs,
  };
  const next = pick(random, ['readdress', 'move', null] as const);
  if (next === null) return [first];
  // Both nodes may then have the same address in their ids.
  const askedMs = laterMs + target.silenceLimitMs;
  return [
    first,
    { type: next, node: heir, address: `10.0.0.${node + 1}`, atMs: laterMs },
    { type: 'call', node: heir, call: 'connect', target: node, timeoutMs: 3_000, atMs: askedMs },
  ];
};

/**
 * A node moves to the address that another running node has left, and later stays down for a while.
 * The other node must keep dialling it, although that address is still part of its own id.
 */
export const inherit: Malice = (random, target, atMs): Fault => {
  const node = anyNode(random, target);
  const heir = (node + whole(random, 1, target.nodes - 1)) % target.nodes;
  const crashMs = atMs + 3 * target.silenceLimitMs;
  return [
    { type: 'readdress', node, address: pick(random, SPARE_ADDRESSES), atMs },
    { type: 'move', node: heir, address: `10.0.0.${node + 1}`, atMs: atMs + 500 },
    { type: 'crash', node: heir, hasPower: true, atMs: crashMs },
    { type: 'boot', node: heir, atMs: crashMs + between(random, 30_000, 50_000) },
  ];
};

/**
 * A host loses power and restarts before its peers notice. Packets on the links of its previous run
 * never reach it, so the peers get no reset.
 */
export const blackout: Malice = (random, target, atMs): Fault => {
  const node = anyNode(random, target);
  const others = Array.from({ length: target.nodes }, (_, other) => other).filter(
    (other) => other !== node,
  );
  const backMs = atMs + between(random, 0, 0.3) * target.silenceLimitMs;
  return [
    { type: 'crash', node, hasPower: false, atMs },
    ...others.map((other): Step => ({ type: 'strand', path: [other, node], atMs })),
    { type: 'boot', node, atMs: backMs },
    // A peer that still considers the previous run alive dials, and meets the new one.
    {
      type: 'call',
      node: (node + whole(random, 1, target.nodes - 1)) % target.nodes,
      call: 'connect',
      target: node,
      isByAddress: true,
      timeoutMs: 3_000,
      atMs: backMs + between(random, 0, 50),
    },
  ];
};

export const freeze: Malice = (random, target, atMs): Fault => {
  const node = anyNode(random, target);
  return [
    { type: 'freeze', node, atMs },
    { type: 'thaw', node, atMs: atMs + spell(random, target) },
  ];
};

export const suspend: Malice = (random, target, atMs): Fault => [
  { type: 'suspend', atMs },
  { type: 'resume', atMs: atMs + spell(random, target) },
];

export const leave: Malice = (random, target, atMs): Fault => {
  const node = anyNode(random, target);
  return [
    { type: 'leave', node, atMs },
    { type: 'boot', node, atMs: atMs + spell(random, target) },
  ];
};

export const jump: Malice = (random, target, atMs): Fault => [
  { type: 'jump', node: anyNode(random, target), byMs: between(random, -60_000, 60_000), atMs },
];

/** One node after the other is stopped and started, as for an upgrade. */
export const roll: Malice = (random, target, atMs): Fault => {
  const gapMs = between(random, 2_500, 4_000);
  const order = shuffled(
    random,
    Array.from({ length: target.nodes }, (_, node) => node),
  );
  return order.flatMap((node, at): Step[] => [
    { type: 'leave', node, atMs: atMs + at * gapMs },
    { type: 'boot', node, atMs: atMs + at * gapMs + between(random, 0, gapMs) },
  ]);
};

/** A process that dies again and again, soon after its start. */
export const flap: Malice = (random, target, atMs): Fault => {
  const node = anyNode(random, target);
  const isGraceful = chance(random, 0.3);
  const steps: Step[] = [];
  let nowMs = atMs;
  for (let time = whole(random, 4, 8); time > 0; time -= 1) {
    steps.push(
      isGraceful
        ? { type: 'leave', node, atMs: nowMs }
        : { type: 'crash', node, hasPower: true, atMs: nowMs },
    );
    nowMs += between(random, 100, 1_500);
    steps.push({ type: 'boot', node, atMs: nowMs });
    nowMs += between(random, 500, 3_000);
  }
  return steps;
};

/** A machine that is short of CPU time: it freezes briefly, again and again. */
export const stutter: Malice = (random, target, atMs): Fault => {
  const node = anyNode(random, target);
  const steps: Step[] = [];
  let nowMs = atMs;
  for (let time = whole(random, 3, 12); time > 0; time -= 1) {
    steps.push({ type: 'freeze', node, atMs: nowMs });
    nowMs += between(random, 0.3, 0.8) * target.intervalMs;
    steps.push({ type: 'thaw', node, atMs: nowMs });
    nowMs += between(random, 0.05, 0.5) * target.intervalMs;
  }
  // Sometimes a peer falls silent right afterwards. The node, which knows that it was unhealthy,
  // must then wait longer before it declares the peer dead.
  return chance(random, 0.5) ? [...steps, ...silenced(random, target, node, nowMs)] : steps;
};

/** Some heartbeats are lost while a peer that waits for them keeps freezing briefly. */
export const drowse: Malice = (random, target, atMs): Fault => {
  const node = anyNode(random, target);
  const other = (node + whole(random, 1, target.nodes - 1)) % target.nodes;
  const endMs = atMs + between(random, 2, 5) * target.silenceLimitMs;
  const steps: Step[] = [
    { type: 'strike', node, point: 'flush', chance: between(random, 0.2, 0.6), atMs },
    { type: 'strike', node, point: 'flush', chance: 0, atMs: endMs },
  ];
  for (let nowMs = atMs; nowMs < endMs; nowMs += between(random, 0.3, 0.6) * target.intervalMs) {
    // Too short to be noticed as a pause.
    const napMs = between(random, 0.1, 0.24) * target.intervalMs;
    steps.push({ type: 'freeze', node: other, atMs: nowMs });
    steps.push({ type: 'thaw', node: other, atMs: nowMs + napMs });
  }
  return steps;
};

function silenced(random: SeededRandom, target: Target, node: number, atMs: number): Step[] {
  const other = (node + whole(random, 1, target.nodes - 1)) % target.nodes;
  const paths = [[other, node]] as const;
  const endMs = atMs + between(random, 1, 3) * target.silenceLimitMs;
  return [
    { type: 'cut', paths, atMs },
    { type: 'mend', paths, atMs: endMs },
  ];
}

/** Dials fail, incoming links are refused, or records are lost inside a process. */
export const strike: Malice = (random, target, atMs): Fault => {
  const node = anyNode(random, target);
  const point = pick(random, ['dial', 'accept', 'flush'] as const);
  const endMs = atMs + between(random, 1, 4) * target.silenceLimitMs;
  return [
    { type: 'strike', node, point, chance: between(random, 0.05, 0.6), atMs },
    { type: 'strike', node, point, chance: 0, atMs: endMs },
  ];
};
