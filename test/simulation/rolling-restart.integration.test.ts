/**
 * Gateways call the service `orders`, which calls `prices`. Each has two replicas, and all are
 * restarted one after the other under steady load.
 */
import { expect, it } from 'vitest';
import { createSimulation, type SimulatedNode, seededRandom } from '../../src/testing/index.ts';
import { allOrFew } from '../support/cases.ts';

const NAMES = ['gateway', 'orders', 'prices'].flatMap((role) => [`${role}1`, `${role}2`]);
const CHOICES = ['roundRobin', 'leastPending', 'key'] as const;
const REQUEST_EVERY_MS = 10;

async function rollingRestart(seed: number) {
  const random = seededRandom(seed).fork('deploy');
  const below = (limit: number) => Math.floor(random.float() * limit);
  // With a work time of 0, a replica is idle when it stops, so asks are still in transit to it
  // while it announces that it leaves.
  const maxWorkMs = [0, 20, 300][seed % 3] ?? 0;
  const handled: string[] = [];
  const ask = ({ cluster }: SimulatedNode, group: string, id: number) => {
    const choice = CHOICES[below(CHOICES.length)] ?? 'roundRobin';
    return cluster.actors
      .group(group)
      .ask(id, { by: choice === 'key' ? { key: `${id}` } : choice });
  };
  const work = async ({ clock }: SimulatedNode, what: string) => {
    handled.push(what);
    if (maxWorkMs > 0) await new Promise<void>((done) => clock.setTimeout(done, below(maxWorkMs)));
  };
  const serve = async (node: SimulatedNode, role: string) => {
    const { actors } = node.cluster;
    actors.behaviors.register(role, async (id: number) => {
      await work(node, `${role} ${id}`);
      return role === 'orders' ? ask(node, 'prices', id) : id * 7;
    });
    await actors.group(role).join(await actors.spawn(role));
  };
  const sim = createSimulation({
    seed,
    // One seed each, so that most peers are known only through it.
    nodes: NAMES.map((name, at) => ({ name, seeds: [NAMES[(at + 1) % NAMES.length] ?? ''] })),
    network: { latencyMs: { min: 1, max: 1 + below(30) } },
    onStart: (node) => {
      const role = node.name.slice(0, -1);
      node.cluster.onStatusChange((status) =>
        status === 'running' && role !== 'gateway' ? serve(node, role) : undefined,
      );
    },
  });
  sim.start();
  await sim.waitForConvergence();
  await sim.advance(200);

  const failures: string[] = [];
  let [requests, replies] = [0, 0];
  /** Sends requests as a load balancer does, to the gateways that are ready. */
  const load = async (isOver: () => boolean) => {
    while (!isOver()) {
      const gateways = [sim.node('gateway1'), sim.node('gateway2')];
      const ready = gateways.filter(
        (node) => node.status !== 'off' && node.cluster.ready().isReady,
      );
      const gateway = ready[below(ready.length)];
      if (!gateway || requests > 10_000) throw new Error(`the deploy is stuck with seed ${seed}`);
      const id = requests++;
      ask(gateway, 'orders', id).then(
        (price) => (price === id * 7 ? replies++ : failures.push(`${id} got ${price}`)),
        (error) => failures.push(`${id} failed: ${error} (${error.cause})`),
      );
      await sim.advance(REQUEST_EVERY_MS);
    }
  };
  const loadFor = (ms: number, until = sim.clock.now() + ms) =>
    load(() => sim.clock.now() >= until);
  const order = NAMES.map((name) => ({ name, rank: random.float() })).sort(
    (a, b) => a.rank - b.rank,
  );
  for (const { name } of order) {
    await loadFor(100 + below(100));
    sim.stop(name);
    await load(() => sim.node(name).status === 'stopped');
    sim.kill(name);
    await loadFor(below(100));
    sim.start(name);
    await load(() => sim.node(name).status === 'running');
  }
  await loadFor(100);
  await sim.advance(1_000);
  await sim.dispose();
  return {
    failures,
    unanswered: requests - replies,
    repeated: handled.length - 2 * requests,
    requests,
  };
}

const SEEDS = Array.from({ length: allOrFew(60, 6) }, (_, index) => index + 1);

it.each(SEEDS)(
  'during a rolling restart of every service, no request fails or runs twice (seed %i)',
  async (seed) => {
    const { requests, ...outcome } = await rollingRestart(seed);
    expect(outcome).toEqual({ failures: [], unanswered: 0, repeated: 0 });
    expect(requests).toBeGreaterThan(100);
  },
);
