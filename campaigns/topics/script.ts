/**
 * A short-lived publisher in a healthy cluster. It joins, publishes and ends without having reached
 * every node. Each node that it missed must get a gap, and the others must get none.
 */
import { createActor, fromCallback } from 'xstate';
import type { NodeId, Ref } from '../../src/index.ts';
import type { Simulation } from '../../src/testing/index.ts';

export const SCRIPT = 'script';
/** The only seed of the script. */
export const SEED = 'n1';

interface Stage {
  readonly sim: Simulation;
  readonly names: readonly string[];
  pick<T>(choices: readonly T[]): T;
  /** Ends the faults of the network. */
  restore(): void;
}

/** Returns the first broken rule. */
export function playScript({ sim, names, pick, restore }: Stage): string | null {
  const others = names.filter((name) => name !== SEED);
  const trouble = pick([
    'none',
    'none',
    'crash',
    'full outbox',
    'replaced link',
    'no seed',
  ] as const);
  const missed = { none: [pick(others)], 'no seed': names }[trouble as string] ?? others;
  const [victim = ''] = missed;
  const sink = trouble === 'full outbox' ? sinkOn(sim, victim) : null;
  const gaps = new Map(names.map((name) => [name, [] as NodeId[]]));
  const subscriptions = names.map((name) =>
    sim
      .node(name)
      .cluster.topic('even')
      .gaps$.subscribe((id) => gaps.get(name)?.push(id)),
  );
  sim.cut(SCRIPT, missed);
  sim.start(SCRIPT);
  const { cluster, id: scriptId } = sim.node(SCRIPT);
  let hasWarned = false;
  subscriptions.push(
    cluster.events$.subscribe((event) => {
      hasWarned ||= event.type === 'warning' && event.code === 'CHARTMESH_ALONE';
    }),
  );
  sim.run(4_000);
  cluster.topic('of the script').publish('done');
  sim.run(pick([100, 500]));
  if (trouble === 'full outbox') sim.stall(SEED, victim, { oneWay: true });
  if (trouble === 'replaced link') sim.cut(SEED, victim, { oneWay: true });
  if (sink) fill(sim, sink);
  if (trouble === 'crash') sim.kill(SCRIPT);
  else sim.stop(SCRIPT);
  // After a silence of two heartbeats, the nodes replace their link, which loses what it holds.
  sim.run(trouble === 'replaced link' ? pick([7_000, 9_000]) : 1_000);
  restore();
  sim.run(20_000);
  sim.kill(SCRIPT);
  for (const subscription of subscriptions) subscription.unsubscribe();

  if (hasWarned !== (trouble === 'no seed')) return 'the warning of a lone publisher is wrong';
  if (trouble === 'no seed') return null;
  for (const [name, ids] of gaps) {
    const isMissed = missed.includes(name);
    if (isMissed && ids.length === 0) return 'a script caused neither a message nor a gap';
    if (isMissed && ids.includes(scriptId)) return 'a gap names a node that was never up';
    if (trouble === 'none' && ids.length > Number(isMissed))
      return 'a script caused a needless gap';
  }
  return null;
}

/** The seed's reference to an actor on the node. */
function sinkOn(sim: Simulation, name: string): Ref | null {
  const { cluster } = sim.node(name);
  let sink: Ref | null = null;
  const refs$ = sim.node(SEED).cluster.topic<Ref>('sinks').messages$;
  const subscription = refs$.subscribe((ref) => {
    sink = ref;
  });
  cluster
    .topic('sinks')
    .publish(cluster.actors.expose(createActor(fromCallback(() => {})).start()));
  sim.run(500);
  subscription.unsubscribe();
  return sink;
}

/** Fills the outbox with messages to an actor, because dropped topic messages cause their own gap. */
function fill(sim: Simulation, sink: Ref): void {
  for (let round = 0; round < 3; round += 1) {
    for (const bytes of [50_000, 1_000, 0]) {
      try {
        for (let sent = 0; sent < 200; sent += 1) sink.send({ type: 'x'.repeat(bytes) });
      } catch {
        // The outbox has no room for this size. Smaller messages fill the rest.
      }
    }
    sim.run(1);
  }
}
