/**
 * The scenarios for `waitForNodes`, with the rules W1 to W5 of `campaigns/simulation/run.mjs`. They
 * have a cluster of their own, because the option changes the rules for dials and for the start.
 */
import { chance, pick, whole } from './draw.ts';
import { GatheringWorld, SEED } from './gathering-world.ts';
import type { Outcome } from './run.ts';

const MINUTE_MS = 60_000;
/**
 * The time that joining may take: one pass of the heartbeat loop, a handshake and the exchange of
 * registered names.
 */
const JOIN_MS = 1_000;

const SCENARIOS = [restartSeed, deployWithoutSeed, loseSeed, rejectingSeed];

export async function gather(
  seed: number,
): Promise<Pick<Outcome, 'breach' | 'hash' | 'trace' | 'virtualMs'>> {
  const scenario = SCENARIOS[seed % SCENARIOS.length] ?? restartSeed;
  const world = new GatheringWorld(seed, scenario === restartSeed);
  const { sim } = world;
  try {
    if (seed % 40 === 0) await startSeedFirst(world);
    sim.start();
    await sim.waitForConvergence();
    await sim.advance(1_000);
    await scenario(world);
    sim.stop();
    await sim.advance(10_000);
    const [left] = sim.leftovers();
    world.expect(left === undefined, 'I10', `${left}`);
  } catch (error) {
    world.expect(false, 'S0', String(error));
  }
  return {
    breach: world.breach,
    hash: sim.traceHash,
    trace: sim.trace,
    virtualMs: sim.clock.now(),
  };
}

/**
 * Starts the seed alone. Only in this situation could a waiting node wrongly get entities, because
 * no other node holds a lease yet.
 */
async function startSeedFirst({ applications, sim }: GatheringWorld): Promise<void> {
  sim.start(SEED);
  await sim.advance(100);
  applications.get(SEED)?.call();
  await sim.advance(3_000);
}

/** The seed restarts without a network at first, while its application already makes calls. */
async function restartSeed(world: GatheringWorld): Promise<void> {
  const { applications, names, random, sim } = world;
  const application = (name: string) => {
    const found = applications.get(name);
    if (!found) throw new Error(`${name} has never started`);
    return found;
  };
  let acknowledged = await sim.settle(application('n2').say());
  await world.end(SEED);
  await sim.advance(whole(random, 0, 20_000));
  sim.cut(SEED, names.slice(1));
  if (chance(random, 0.5)) {
    sim.start(SEED);
    await sim.advance(whole(random, 100, 4_000));
    application(SEED).call();
    await sim.advance(whole(random, 0, 500));
    sim.stop(SEED);
    await sim.advance(3_000);
    world.expect(sim.node(SEED).status === 'stopped', 'W5', 'a stop did not end the wait');
    sim.kill(SEED);
  }
  const startedAtMs = sim.clock.now();
  sim.start(SEED);
  await sim.advance(100);
  const said = application(SEED).say();
  application(SEED).call();
  const isolatedMs = pick(random, [1_000, 9_000, 22_000]);
  await sim.advance(isolatedMs);
  const warned = world.warnedAtMs.get(SEED)?.map((atMs) => Math.round(atMs - startedAtMs));
  const expected = isolatedMs > 10_000 ? '10000' : '';
  world.expect(String(warned) === expected, 'W5', `the seed warned after [${warned}] ms`);
  sim.heal();
  await sim.until(() => sim.node(SEED).status === 'running', { withinMs: MINUTE_MS });
  acknowledged += await sim.settle(said);
  acknowledged += await sim.settle(application(SEED).say());
  await sim.advance(3_000);
  const kept = await sim.settle(application('n2').lines());
  // A call that has timed out may still have been applied.
  world.expect(kept >= acknowledged, 'W3', `${kept} of ${acknowledged} events are kept`);
}

/** The other nodes must find a restarted node, which knows only the dead seed. */
async function deployWithoutSeed(world: GatheringWorld): Promise<void> {
  const { names, random, sim } = world;
  await world.end('n2');
  const dials = world.dialsTo('n2', 10_000);
  world.expect(dials === 0, 'W4', 'a node that has left was dialled beside a running seed');
  sim.start('n2');
  await sim.waitForConvergence();
  sim.kill(SEED, { power: false });
  sim.run(whole(random, 20_000, MINUTE_MS));
  for (const name of names.slice(1)) {
    if (chance(random, 0.5)) await world.end(name);
    else await crash(world, name);
    sim.run(whole(random, 0, MINUTE_MS));
    await expectQuickReturn(world, name, names.length - 2);
  }
}

async function loseSeed(world: GatheringWorld): Promise<void> {
  const { baseDelayMs, names, random, sim } = world;
  await world.end(SEED);
  sim.run(whole(random, 0, 2 * MINUTE_MS));
  await expectQuickReturn(world, SEED, names.length - 1);
  await sim.advance(1_000);
  await world.end(SEED);
  await crash(world, 'n2');
  const perDelay = (world.dialsTo(SEED, MINUTE_MS) * baseDelayMs) / MINUTE_MS;
  world.expect(perDelay <= 1.5, 'W4', `the seed got ${perDelay} dials per base delay`);
  sim.run(10 * MINUTE_MS);
  for (const name of [SEED, 'n2']) expectBackoff(world, name, 'after ten minutes');
}

/** The seed and a peer come back with a secret, which the other nodes do not have. */
async function rejectingSeed(world: GatheringWorld): Promise<void> {
  const { sim } = world;
  await world.end(SEED);
  await world.end('n2');
  for (const name of [SEED, 'n2']) sim.start(name, { config: { clusterSecret: name.repeat(16) } });
  sim.run(2 * MINUTE_MS);
  for (const name of [SEED, 'n2']) expectBackoff(world, name, 'after a rejection');
}

async function crash({ sim }: GatheringWorld, name: string): Promise<void> {
  sim.kill(name);
  await sim.advance(100);
}

async function expectQuickReturn(world: GatheringWorld, name: string, peers: number) {
  const { baseDelayMs, sim } = world;
  sim.start(name);
  // The first dial to a seed without power lasts until `joinTimeoutMs`.
  await sim.advance(Math.max(3_000, 1.25 * baseDelayMs) + JOIN_MS);
  const { cluster, status } = sim.node(name);
  const isBack = status === 'running' && cluster.getConnectedNodeCount() === peers;
  world.expect(isBack, 'W4', `${name} was not found soon after its restart`);
}

/**
 * Expects only a few dials to the node, because the normal reconnect backoff has grown to a minute
 * on average by then.
 */
function expectBackoff(world: GatheringWorld, name: string, when: string): void {
  const dials = world.dialsTo(name, 30_000);
  world.expect(dials <= 10, 'W4', `${name} got ${dials} dials in 30 s ${when}`);
}
