/** One simulation run, which is fully determined by its plan. */

import { CheckedCluster } from './checked-cluster.ts';
import { convergenceMs, goodbyeMs, meshedMs, type Plan } from './plan.ts';
import type { Breach } from './scene.ts';

export interface Outcome {
  readonly hash: string;
  readonly events: number;
  readonly virtualMs: number;
  /** The number of nodeUp and nodeDown events on all nodes. */
  readonly changes: number;
  readonly calls: number;
  /** The numbers of messages and asks to actors. */
  readonly messages: number;
  readonly asks: number;
  /** Requests to keys and shards, including notifies. */
  readonly requests: number;
  /** Events sent to entities. */
  readonly entityEvents: number;
  /**
   * The numbers of names that were registered, and of actor terminations that monitors reported.
   */
  readonly names: number;
  readonly ends: number;
  /** The first violated invariant; null when there is none. */
  readonly breach: Breach | null;
  readonly trace: readonly string[];
}

/** The interval at which a user retries to connect nodes that were disconnected. */
const RECONNECT_MS = 2_000;

/** Without faults, every entity answers within this time. */
const REACHED_MS = 2_000;

/** Every node that reaches the store renews its lease within this time. */
const RENEWED_MS = 1_100;
/** How long a lease lasts without renewal. */
const SILENCE_MS = 4_000;

/** An invariant violated by the run as a whole, or by the program itself. */
class Broken extends Error {
  readonly rule: string;

  constructor(rule: string, what: string) {
    super(what);
    this.rule = rule;
  }
}

export async function simulate(plan: Plan): Promise<Outcome> {
  const world = new CheckedCluster(plan);
  let breach: Breach | null = null;
  try {
    await live(world);
    await converge(world);
    await standStill(world);
    await stopAll(world);
  } catch (error) {
    breach = breachOf(world, error);
  }
  const { sim, events, witness, calls, traffic, shards, entities } = world;
  return {
    hash: sim.traceHash,
    events,
    virtualMs: world.now(),
    changes: witness.changes,
    calls: calls.settled,
    messages: traffic.mail.count,
    asks: traffic.asks.settled,
    requests: shards.requests.count,
    entityEvents: entities.ledger.count,
    names: traffic.names.given,
    ends: traffic.monitors.told,
    breach,
    trace: sim.trace,
  };
}

/** Starts the nodes and injects the faults of the plan. Then it ends all faults. */
async function live(world: CheckedCluster): Promise<void> {
  const { plan, executor } = world;
  const joins = plan.joinsMs.map((atMs, node) => ({ type: 'boot' as const, node, atMs }));
  // The sort is stable: simultaneous steps stay in causal order.
  const steps = [...joins, ...plan.faults.flat()].sort((a, b) => a.atMs - b.atMs);
  for (const [index, step] of steps.entries()) {
    // Nodes that the load balancer led to different peers must find each other before the first
    // fault, because a fault could connect them by accident.
    if (plan.isBalanced && index === joins.length) await mesh(world, step.atMs);
    await world.advanceTo(step.atMs);
    assertUnbroken(world);
    executor.do(step);
    world.sim.clock.settle();
  }
  await world.advanceTo(plan.calmMs);
  assertUnbroken(world);
  executor.calm();
  world.sim.clock.settle();
}

/**
 * I6: once all faults have ended and all nodes run, the nodes connect in time, and their membership
 * views agree.
 */
async function converge(world: CheckedCluster): Promise<void> {
  const { plan } = world;
  const deadlineMs = plan.calmMs + convergenceMs(plan);
  await mesh(world, Math.min(plan.calmMs + meshedMs(plan), deadlineMs));
  await world.advanceTo(deadlineMs - 1.1 * plan.intervalMs);
  for (const { tap } of world.members) if (tap) tap.isDecoding = true;
  await world.advanceTo(deadlineMs);
  assertUnbroken(world);
  const disagreement = world.disagreement();
  if (disagreement !== null) throw new Broken('I6', disagreement);
}

async function mesh(world: CheckedCluster, untilMs: number): Promise<void> {
  const { users } = world;
  const hung = [...users.hung.values()];
  while (!world.isMeshed()) {
    if (world.now() >= untilMs) throw new Broken('I6', 'not all are connected in time');
    await world.advanceTo(Math.min(world.now() + RECONNECT_MS, untilMs));
    assertUnbroken(world);
    for (const path of hung) if (!world.isConnected(...path)) users.reconnect(path);
  }
}

/** Without faults, connected nodes stay connected. */
async function standStill(world: CheckedCluster): Promise<void> {
  const { witness, plan, traffic } = world;
  const { ups, downs } = witness;
  const unsettled = traffic.unsettled();
  const leaks = world.linkLeaks();
  const endMs = world.now() + 2 * plan.silenceLimitMs;
  if (plan.shards) await findOwners(world);
  if (plan.entities) {
    await findEntities(world);
    await loseStore(world);
  }
  await world.advanceTo(endMs);
  assertUnbroken(world);
  if (witness.ups !== ups || witness.downs !== downs) {
    throw new Broken('I6', 'the peace did not last');
  }
  for (const [what, wrong] of traffic.unsettled()) {
    if (unsettled.has(what)) throw new Broken(what.startsWith('name') ? 'N1' : 'N2', wrong);
  }
  const doubtful = world.isLongCalm() ? world.doubtful() : undefined;
  if (doubtful !== undefined) throw new Broken('D3', `${doubtful} still doubts itself`);
  const leak = world.linkLeaks().find((name) => leaks.includes(name));
  if (leak !== undefined) throw new Broken('I3', world.linksOf(leak));
}

/** K3: each shard is answered by its owner. */
async function findOwners(world: CheckedCluster): Promise<void> {
  const { plan, shards } = world;
  // Probes several times, because the last node to connect needs time to announce its shards, and a
  // request may be refused at a limit.
  for (let round = 0; round < 6; round += 1) {
    await world.advanceTo(world.now() + plan.silenceLimitMs / 4);
    shards.probe();
  }
  await world.advanceTo(world.now() + plan.silenceLimitMs / 4);
  assertOrdered(world);
}

/** E1 to E7: every node reaches every entity, and their states match the events sent. */
async function findEntities(world: CheckedCluster): Promise<void> {
  const { entities } = world;
  entities.probe();
  await world.advanceTo(world.now() + REACHED_MS);
  const silent = entities.silence();
  if (silent !== null) throw new Broken('E7', `no answer of ${silent}`);
  let isAudited = false;
  const audited = entities.audit().finally(() => {
    isAudited = true;
  });
  // The audit reads one entity after another, which takes long on slow links.
  for (let left = entities.keys.length; left > 0 && !isAudited; left -= 1)
    await world.advanceTo(world.now() + REACHED_MS);
  assertUnbroken(world);
  if (!isAudited) throw new Broken('E7', 'the read of a state has not ended');
  await audited;
}

/**
 * E6: after an outage, a node does not end the lease of a peer that also could not reach the store.
 * The first node loses the store last and gets it back first, so it finds the renewal counts of all
 * others unchanged. Random faults hardly ever lead to this: all nodes renew within the same few
 * milliseconds, so each finds that the others have renewed since its own last renewal.
 */
async function loseStore(world: CheckedCluster): Promise<void> {
  const { executor, present, entities } = world;
  const others = present.slice(1).map(({ name }) => name);
  entities.store.cut(others);
  await world.advanceTo(world.now() + RENEWED_MS);
  executor.do({ type: 'store restart', downMs: SILENCE_MS });
  await world.advanceTo(world.now() + SILENCE_MS + RENEWED_MS);
  entities.store.heal(others);
  // The last statement that was lost has to time out first.
  await world.advanceTo(world.now() + RENEWED_MS);
  assertUnbroken(world);
}

/**
 * The longest time that a stopping node waits for open asks, before it hands over its entities and
 * leaves.
 */
const DRAIN_MS = 7_000;

/** I10: the nodes leave gracefully one by one, and leak nothing. */
async function stopAll(world: CheckedCluster): Promise<void> {
  const { plan, present, witness, executor, sim, traffic } = world;
  for (const member of present) {
    const before = witness.goodbyes;
    const expected = witness.tellersOf(present, member.node.id);
    executor.do({ type: 'leave', node: member.index });
    await world.advanceTo(world.now() + DRAIN_MS + goodbyeMs(plan));
    assertOrdered(world);
    if (member.node.status !== 'stopped') throw new Broken('I10', 'still not stopped');
    const told = witness.goodbyes - before;
    if (told !== expected) {
      throw new Broken('I10', `${told} nodes of ${expected} told of the goodbye of ${member.name}`);
    }
  }
  sim.stop();
  await world.advanceTo(world.now() + 5_000);
  assertUnbroken(world);
  const untold = traffic.monitors.untold();
  if (untold !== undefined) throw new Broken('N2', `${untold} has told nothing in the end`);
  const [left] = sim.leftovers();
  if (left !== undefined) throw new Broken('I10', left);
}

function assertOrdered(world: CheckedCluster): void {
  assertUnbroken(world);
  const disorder = world.plan.shards ? world.shards.disorder() : null;
  if (disorder !== null) throw new Broken('K3', disorder);
}

function assertUnbroken({ breaches }: CheckedCluster): void {
  const [first] = breaches;
  if (first) throw new Broken(first.rule, first.what);
}

function breachOf(world: CheckedCluster, error: unknown): Breach {
  const [first] = world.breaches;
  if (first) return first;
  const rule = error instanceof Broken ? error.rule : 'S0';
  const what =
    error instanceof Broken ? error.message : String(error instanceof Error ? error.stack : error);
  return { rule, atMs: world.now(), who: 'world', what };
}
